using Bayou.Gateway.Transports.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace Bayou.Gateway.Listeners;

/// <summary>Takes a caller of the pages out of its <see cref="HandshakeLimiter"/> with its first request.</summary>
internal sealed class HandshakeEnd : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(static answer => context =>
    {
        context.Features.Get<HandshakeSlot>()?.Leave();
        return answer(context);
    }));
}
