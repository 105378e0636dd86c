# The server alone, as a user without rights. Build: docker build -t bayou .
# For a machine with another processor: docker build --platform linux/arm64 -t bayou .
# Podman 4 needs to be told of its own as well, and has health checks in this format alone:
#   podman build --platform linux/arm64 --build-arg BUILDPLATFORM=linux/amd64 --format docker -t bayou .
FROM --platform=$BUILDPLATFORM mcr.microsoft.com/dotnet/sdk:11.0 AS build
ARG TARGETARCH
WORKDIR /source
# Packages first: they change seldom, and this layer is then kept.
COPY global.json Directory.Build.props Directory.Packages.props ./
COPY build/Packages.targets build/
COPY Engine/Records/Records.csproj Engine/Records/
COPY Engine/Import/Import.csproj Engine/Import/
COPY Libraries/Client/Client.csproj Libraries/Client/
COPY Engine/Links/Links.csproj Engine/Links/
COPY Engine/Raft/Raft.csproj Engine/Raft/
COPY Engine/Storage/Storage.csproj Engine/Storage/
COPY Engine/Replication/Replication.csproj Engine/Replication/
COPY Engine/Storage.Postgres/Storage.Postgres.csproj Engine/Storage.Postgres/
COPY Grains.Interfaces/Grains.Interfaces.csproj Grains.Interfaces/
COPY Grains.Shared/Grains.Shared.csproj Grains.Shared/
COPY Grains/Grains.csproj Grains/
COPY Gateway/Nats/Gateway.csproj Gateway/Nats/
COPY Gateway/Channels/Gateway.Channels.csproj Gateway/Channels/
COPY Gateway/Stan/Gateway.Stan.csproj Gateway/Stan/
COPY Gateway/JetStream/Gateway.JetStream.csproj Gateway/JetStream/
COPY Gateway/Mqtt/Gateway.Mqtt.csproj Gateway/Mqtt/
COPY Gateway/Pages/Gateway.Pages.csproj Gateway/Pages/
COPY Libraries/Hosting/Hosting.csproj Libraries/Hosting/
COPY Libraries/Dashboard/Dashboard.csproj Libraries/Dashboard/
COPY Libraries/Postgres/Postgres.csproj Libraries/Postgres/
COPY Libraries/Telemetry/Telemetry.csproj Libraries/Telemetry/
COPY Silo/Silo.csproj Silo/
RUN dotnet restore Silo/Silo.csproj -a $TARGETARCH -p:PublishReadyToRun=true
COPY . .
# Compiled ahead of time it starts in half the time.
RUN dotnet publish Silo/Silo.csproj -c Release --no-restore -a $TARGETARCH --self-contained false -p:PublishReadyToRun=true -o /app
# The Helm chart of NATS calls the server by that name before it stops a pod.
RUN mkdir /data /links && ln -s /app/bayou /links/bayou && ln -s /app/bayou /links/nats-server

# Podman 4 would go on with the platform of the first stage.
FROM --platform=$TARGETPLATFORM mcr.microsoft.com/dotnet/aspnet:11.0 AS server
COPY --from=build /app /app
COPY --from=build /links /usr/local/bin
# The working directory is where the server makes its bayou-data. Nothing is run here, so no emulator is needed for another processor.
COPY --from=build --chown=$APP_UID /data /var/lib/bayou
WORKDIR /var/lib/bayou
VOLUME /var/lib/bayou
USER $APP_UID
# The image has no Kerberos, and the driver of PostgreSQL would complain of that.
ENV PGGSSENCMODE=disable
EXPOSE 4222 8222
# The image has no HTTP client; bash can open a socket itself. It asks as Kubernetes does, so that a member of a cluster of NATS Streaming passes
# while it waits for its peers: an orchestrator may start those only once this one is healthy.
HEALTHCHECK --interval=10s --timeout=3s --start-period=15s --retries=3 \
  CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/8222 && printf 'GET /healthz HTTP/1.0\\r\\nUser-Agent: kube-probe/image\\r\\n\\r\\n' >&3 && head -n 1 <&3 | grep -q ' 200 '"]
ENTRYPOINT ["/app/bayou"]
# As the image of nats-streaming-server: arguments of `docker run` take the place of this.
CMD ["-m", "8222"]

# As root, like the image of nats-server, for volumes that only root may write: docker build --target root -t bayou:root .
FROM server AS root
USER 0

FROM server
