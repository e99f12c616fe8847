using System.Text;
using Cheops.Agent.Applications.Kubernetes;

namespace Cheops.Tests.Unit.Applications.Kubernetes;

public sealed class ManagedFieldsTests
{
    [Theory]
    [InlineData("""{"manager":"kube-controller-manager","subresource":"scale","fieldsV1":{"f:spec":{"f:replicas":{}}}}""",
        """{"a":1,"containers":[{"name":"x","image":"i"}]}""")]
    [InlineData("""{"manager":"kubectl","subresource":"scale","fieldsV1":{"f:spec":{"f:replicas":{}}}}""",
        """{"replicas":3,"a":1,"containers":[{"name":"x","image":"i"}]}""")]
    [InlineData("""{"manager":"keda","subresource":"scale","fieldsV1":{"f:spec":{"f:replicas":{}}}}""",
        """{"a":1,"containers":[{"name":"x","image":"i"}]}""")]
    [InlineData(
        """{"manager":"kube-x","fieldsV1":{"f:spec":{"f:containers":{"k:{\"name\":\"x\"}":{"f:name":{},"f:image":{}},"""
        + """ "k:{\"name\":\"y\"}":{"f:image":{}}}}}}""", """{"replicas":3,"a":1,"containers":[{"name":"x"}]}""")]
    [InlineData("""{"manager":"kube-x","fieldsV1":{"f:spec":{"f:containers":{"k:{\"name\":\"x\"}":{".":{},"f:image":{}}}}}}""",
        """{"replicas":3,"a":1,"containers":[]}""")]
    [InlineData("""{"manager":"kubectl","fieldsV1":{"f:spec":{"f:replicas":{}}}}""",
        """{"replicas":3,"a":1,"containers":[{"name":"x","image":"i"}]}""")]
    [InlineData("""{"manager":"kube-x","fieldsV1":{"f:spec":{"f:gone":{"f:a":{}},"v:1":{},"f:a":7}}}""",
        """{"replicas":3,"a":1,"containers":[{"name":"x","image":"i"}]}""")]
    public void What_controllers_have_set_is_left_out(string entry, string spec)
    {
        entry += """,{"manager":"helm","fieldsV1":{"f:spec":{"f:replicas":{}}}}""";
        var body = Encoding.UTF8.GetBytes(
            $$$"""{"metadata":{"managedFields":[{{{entry}}}]},"spec":{"replicas":3,"a":1,"containers":[{"name":"x","image":"i"}]}}""");
        Assert.Contains($"\"spec\":{spec}", Encoding.UTF8.GetString(ManagedFields.Without(body, body).Span), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("cainjector", """{"replicas":3,"name":"x"}""", "caBundle")]
    [InlineData("certgen", """{"replicas":3,"name":"x"}""", "caBundle")]
    [InlineData("kubectl-patch", """{"replicas":3,"caBundle":"c","name":"x"}""", "caBundle")]
    [InlineData("keda", """{"caBundle":"c","name":"x"}""", "replicas")]
    [InlineData("k3s", """{"caBundle":"c","name":"x"}""", "replicas")]
    [InlineData("k3s-supervisor@node1", """{"caBundle":"c","name":"x"}""", "replicas")]
    [InlineData("deploy@node1", """{"caBundle":"c","name":"x"}""", "replicas")]
    [InlineData("kubelite", """{"caBundle":"c","name":"x"}""", "replicas")]
    [InlineData("deploy", """{"replicas":3,"caBundle":"c","name":"x"}""", "replicas")]
    [InlineData("HashiCorp", """{"replicas":3,"caBundle":"c","name":"x"}""", "caBundle")]
    [InlineData("script", """{"replicas":3,"caBundle":"c","name":"x"}""", "replicas")]
    [InlineData("helm", """{"replicas":3,"caBundle":"c","name":"x","storageClassName":"s"}""", "storageClassName")]
    public void A_site_has_written_what_its_controllers_own_and_a_class_that_nobody_owns(string manager, string spec, string field)
    {
        var body = Encoding.UTF8.GetBytes(
            """{"metadata":{"managedFields":[{"manager":"my-operator","fieldsV1":{"f:spec":{"f:name":{},"f:replicas":{},"f:most":{}}}},"""
            + $$"""{"manager":"{{manager}}","fieldsV1":{"f:spec":{"f:{{field}}":"""
            + """{}}}}]},"spec":{"replicas":3,"caBundle":"c","name":"x","storageClassName":"s"}}""");
        var rest = Encoding.UTF8.GetString(ManagedFields.WithoutSiteWritten(body).Span);
        Assert.EndsWith($"\"spec\":{spec}}}", rest, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("brand-new", ""","subresource":"status" """, false)]
    [InlineData("kubectl-edit", ""","subresource":"status" """, true)]
    [InlineData("k3s", "", false)]
    public void Whoever_writes_the_status_is_a_controller_and_not_the_author(string manager, string subresource, bool isCommon)
    {
        var body = Encoding.UTF8.GetBytes($$$"""
            {"metadata":{"managedFields":[{"manager":"script","fieldsV1":{"f:spec":{"f:colour":{},"f:size":{} } } },
             {"manager":"{{{manager}}}","fieldsV1":{"f:spec":{"f:n":{} } } },
             {"manager":"{{{manager}}}"{{{subresource}}},"fieldsV1":{"f:status":{"f:observedGeneration":{},"f:conditions":{} } } }]},
             "spec":{"n":3} }
            """);
        Assert.Equal(isCommon, ManagedFields.WithoutSiteWritten(body).Span.IndexOf("\"n\":3"u8) >= 0);
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(0, true)]
    public void A_number_of_replicas_without_a_manager_is_compared_only_if_it_is_0(int replicas, bool isCompared)
    {
        var body = Encoding.UTF8.GetBytes(
            """{"metadata":{"managedFields":[{"manager":"helm","fieldsV1":{"f:spec":{"f:template":{}}}}]},"""
            + $$$""" "spec":{"replicas":{{{replicas}}},"template":{} }}""");
        Assert.Equal(isCompared, ManagedFields.Without(body, body).Span.IndexOf("\"replicas\""u8) >= 0);
    }

    [Theory]
    [InlineData("")]
    [InlineData("{\"managedFields\"")]
    [InlineData("""{"metadata":{"managedFields":7}}""")]
    [InlineData("""{"spec":{"replicas":3}}""")]
    public void What_says_nothing_of_them_stays_as_it_is(string body) =>
        Assert.Equal("{ }", Encoding.UTF8.GetString(ManagedFields.Without("{ }"u8.ToArray(), Encoding.UTF8.GetBytes(body)).Span));
}
