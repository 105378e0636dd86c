using Bayou.Gateway.Transports.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace Bayou.Gateway.Listeners;

/// <summary>Takes a caller of the pages out of its <see cref="Lobby"/> with its first request.</summary>
internal sealed class LobbyExit : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(static answer => context =>
    {
        context.Features.Get<LobbySlot>()?.Leave();
        return answer(context);
    }));
}
