using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Tests.Unit.Translation;

/// <summary>Whether a service is done with a resource, as the resource says it.</summary>
public sealed class ReadinessTests
{
    private static readonly RestProfile Rest = BuiltInProfiles.Find("openstack")!.Services["nova"].Resources["servers"].Rest!;

    [Theory]
    [InlineData("""{"server": {"status": "ACTIVE", "OS-EXT-STS:task_state": null}}""", ReadinessKind.Ready, "ACTIVE")]
    [InlineData("""{"server": {"status": "SHUTOFF"}}""", ReadinessKind.Ready, "SHUTOFF")]
    [InlineData("""{"server": {"status": "BUILD", "OS-EXT-STS:task_state": "spawning"}}""", ReadinessKind.Busy, "BUILD (spawning)")]
    [InlineData(
        """{"server": {"status": "ACTIVE", "OS-EXT-STS:task_state": "powering-off"}}""", ReadinessKind.Busy, "ACTIVE (powering-off)")]
    [InlineData("""{"server": {"status": "RESIZE"}}""", ReadinessKind.Busy, "RESIZE")]
    [InlineData("""{"server": {"status": "ERROR", "fault": {"code": 500, "message": "No valid host was found."}}}""", ReadinessKind.Failed,
        "ERROR: \u206ANo valid host was found.\u206B")]
    [InlineData("""{"server": {"status": "ERROR"}}""", ReadinessKind.Failed, "ERROR")]
    [InlineData("""{"server": {"id": "1"}}""", ReadinessKind.Ready, "")]
    [InlineData("""{"server": 1}""", ReadinessKind.Ready, "")]
    [InlineData("[]", ReadinessKind.Ready, "")]
    [InlineData("<html>", ReadinessKind.Ready, "")]
    public void Is_read_from_its_representation(string body, ReadinessKind kind, string said) =>
        Assert.Equal(new ResourceReadiness(kind, said), ResourceReadiness.Of(Rest, Encoding.UTF8.GetBytes(body)));

    [Theory]
    [InlineData("""{"resize": {"flavorRef": "large"}}""", ReadinessKind.Failed)]
    [InlineData("""{"resize": {"flavorRef": "7"}}""", ReadinessKind.Ready)]
    [InlineData("""{"resize": {"flavorRef": 7}}""", ReadinessKind.Ready)]
    [InlineData("""{"resize": {"flavorRef": "http://nova/flavors/7"}}""", ReadinessKind.Ready)]
    [InlineData("""{"rebuild": {"imageRef": "of a server on a volume"}}""", ReadinessKind.Ready)]
    [InlineData("""{"confirmResize": null}""", ReadinessKind.Ready)]
    [InlineData("", ReadinessKind.Ready)]
    public void A_request_has_failed_when_the_resource_rests_without_its_effect(string request, ReadinessKind kind)
    {
        var server = """{"server": {"status": "ACTIVE", "image": "", "flavor": {"id": "7"}}}"""u8.ToArray();
        Assert.Equal(kind, ResourceReadiness.Of(Rest, server).After(Rest, Encoding.UTF8.GetBytes(request), server).Kind);
    }

    [Theory]
    [InlineData("volumes", """{"volume": {"status": "creating"}}""", ReadinessKind.Busy)]
    [InlineData("volumes", """{"volume": {"status": "available"}}""", ReadinessKind.Ready)]
    [InlineData("volumes", """{"volume": {"status": "error_extending"}}""", ReadinessKind.Failed)]
    [InlineData("snapshots", """{"snapshot": {"status": "creating"}}""", ReadinessKind.Busy)]
    [InlineData("backups", """{"backup": {"status": "error", "fail_reason": "no space"}}""", ReadinessKind.Failed)]
    public void Volumes_and_their_copies_say_it_too(string kind, string body, ReadinessKind expected) =>
        Assert.Equal(expected, ResourceReadiness.Of(
            BuiltInProfiles.Find("openstack")!.Services["cinder"].Resources[kind].Rest!, Encoding.UTF8.GetBytes(body)).Kind);

    // An import that has failed leaves the image as it was before.
    [Theory]
    [InlineData("""{"status": "queued"}""", false, ReadinessKind.Ready)]
    [InlineData("""{"status": "queued"}""", true, ReadinessKind.Failed)]
    [InlineData("""{"status": "queued", "os_glance_import_task": "7"}""", true, ReadinessKind.Busy)]
    [InlineData("""{"status": "importing"}""", true, ReadinessKind.Busy)]
    [InlineData("""{"status": "active"}""", true, ReadinessKind.Ready)]
    public void An_image_is_at_rest_without_data_until_it_was_to_get_some(string body, bool isAccepted, ReadinessKind expected) =>
        Assert.Equal(expected, ResourceReadiness.Of(BuiltInProfiles.Find("openstack")!.Services["glance"].Resources["images"].Rest!,
            Encoding.UTF8.GetBytes(body), isAccepted).Kind);
}
