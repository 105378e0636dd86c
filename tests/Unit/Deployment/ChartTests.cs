using Bayou.Hosting.Configuration;
using Bayou.TestKit;
using Bayou.Unit.Tidy;
using k8s;
using k8s.Models;
using Xunit;

namespace Bayou.Unit.Deployment;

/// <summary>The Helm chart and the plain manifests, read with the types of Kubernetes' own client, which refuse unknown fields.</summary>
[Trait("Kind", "Process")]
[Trait("Stage", "extended")]
public sealed class ChartTests
{
    private const string Everything =
        "gateway.tls.clients=one,gateway.tls.routes=two,gateway.envSecret=three,dashboard.enabled=true,prometheus.enabled=true,prometheus.labels.team=a";

    [Fact]
    public void PlainManifests_FitTheSchemaAndAreRestricted() => AssertRestricted(Load(SourceTree.Read("deploy/kubernetes/bayou.yaml")));

    [Fact]
    public void MisspeltField_DoesNotFitTheSchema() => Assert.Throws<YamlDotNet.Core.YamlException>(
        static () => Load(SourceTree.Read("deploy/kubernetes/bayou.yaml").Replace("fsGroup", "fsGrop", StringComparison.Ordinal)));

    [Fact]
    public async Task Chart_PassesLintAndRefusesAMisspeltValue()
    {
        await HelmAsync("lint", "--strict", "--set", Everything);
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(static () => HelmAsync("template", "--set", "gateway.replcas=3"));
        Assert.Contains("replcas", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Gateways_FindTheServersOfTheOfficialChart()
    {
        var objects = Load(await HelmAsync("template", "--set", "servers.name=hub,gateway.config=max_payload: 2048"));
        AssertRestricted(objects);
        var options = DeployedConfig.Load(objects.OfType<V1ConfigMap>().Single().Data["gateway.conf"], ("POD_NAME", "gateway-x"));
        Assert.Equal((ServerRole.Gateway, 2048), (options.Role, options.Gateway.MaxPayloadBytes));
        Assert.Equal(["hub-0.hub-headless", "hub-1.hub-headless", "hub-2.hub-headless"], DeployedConfig.RouteHosts(options));
    }

    [Fact]
    public async Task Everything_FitsTheSchemaWithItsSecretsAndAlerts()
    {
        var text = await HelmAsync("template", "--set", Everything);
        var objects = Load(text);
        AssertRestricted(objects);
        var pod = objects.OfType<V1Deployment>().Single().Spec.Template.Spec;
        var settings = objects.OfType<V1ConfigMap>().Single().Data["gateway.conf"];
        Assert.Equal(["one", "two"], pod.Volumes.Select(static volume => volume.Secret?.SecretName).OfType<string>());
        Assert.Equal(pod.Volumes.Select(static volume => volume.Name), pod.Containers[0].VolumeMounts.Select(static mount => mount.Name));
        Assert.All(pod.Containers[0].VolumeMounts.Skip(1), mount => Assert.Contains($"{mount.MountPath}/tls.key", settings, StringComparison.Ordinal));
        Assert.Equal(
            Alerts(YamlFile.ReadAll(SourceTree.Read("deploy/prometheus/alerts.yml"))[0]),
            Alerts(YamlFile.ReadAll(text).Single(static one => one["kind"].Text == "PrometheusRule")["spec"]));

        static IEnumerable<string> Alerts(YamlFile rules) => rules["groups"].Items.Single()["rules"].Items.Select(static rule => rule["expr"].Text);
    }

    /// <summary>Each alert needs the scrape of its page.</summary>
    [Fact]
    public async Task Monitors_ScrapeWhatTheComposeFileDoes_AndTheClusterOnce()
    {
        var endpoints = YamlFile.ReadAll(await HelmAsync("template", "--set", Everything)).First(static one => one["kind"].Text == "PodMonitor")
            ["spec"]["podMetricsEndpoints"].Items.ToList();
        Assert.Equal(
            YamlFile.ReadAll(SourceTree.Read("deploy/compose/prometheus.yml"))[0]["scrape_configs"].Items
                .Select(static job => (job["metrics_path"].Text, job["job_name"].Text, job["static_configs"].Items.Single()["targets"].Texts.Count() == 1)),
            endpoints.Select(static one => (
                one["path"].Text,
                one["relabelings"].Items.Single(static rule => rule["targetLabel"].Text == "job")["replacement"].Text,
                one["relabelings"].Items.Any(static rule => rule["action"].Text == "keep"))));
    }

    private static void AssertRestricted(List<object> objects)
    {
        List<V1PodTemplateSpec> pods =
        [
            .. objects.OfType<V1Deployment>().Select(static one => one.Spec.Template),
            .. objects.OfType<V1StatefulSet>().Select(static one => one.Spec.Template),
        ];
        Assert.NotEmpty(pods);
        Assert.All(pods, pod =>
        {
            var container = Assert.Single(pod.Spec.Containers);
            Assert.Equal((true, "RuntimeDefault"), (pod.Spec.SecurityContext.RunAsNonRoot, pod.Spec.SecurityContext.SeccompProfile.Type));
            Assert.Equal((false, "ALL"), (container.SecurityContext.AllowPrivilegeEscalation, container.SecurityContext.Capabilities.Drop.Single()));
            Assert.Equal(container.Resources.Requests["memory"], container.Resources.Limits["memory"]);
            Assert.Single(objects.OfType<V1PodDisruptionBudget>(), budget => budget.Spec.Selector.MatchLabels.All(pod.Metadata.Labels.Contains));
        });
    }

    /// <summary>Leaves out the kinds of the Prometheus Operator, for which the client has no types.</summary>
    private static List<object> Load(string text) => KubernetesYaml.LoadAllFromString(
        string.Join("---\n", text.Split("---\n").Where(static one => !one.Contains("monitoring.coreos.com", StringComparison.Ordinal))), strict: true);

    /// <summary>Helm mentions the link to the alerts among its errors, which are read with its output.</summary>
    private static async Task<string> HelmAsync(string verb, params string[] options)
    {
        Assert.SkipUnless(Programs.Have("helm"), "helm is not installed; the chart is not checked.");
        var output = await Programs.RunAsync(["helm", verb, SourceTree.Absolute("deploy/helm/bayou"), .. options]);
        return string.Join('\n', output.Split('\n').Where(static line => !line.Contains("found symbolic link", StringComparison.Ordinal)));
    }
}
