namespace Cheops.Tests.System.Everyday;

/// <summary>MinIO at each site, and boto3, whose signature also covers the header <c>Scope</c>.</summary>
[Collection(WithS3.Name)]
[Trait("Needs", "everyday")]
public sealed class S3Tests(S3Servers servers)
{
    private const string Client = """
        import sys, time, urllib.request, boto3, botocore.exceptions
        session = boto3.Session("admin", "admin-secret", region_name="us-east-1")

        def s3(scope=None, url=sys.argv[1], when="before-sign"):
            client = session.client("s3", endpoint_url=url)
            if scope:
                client.meta.events.register(when + ".s3", lambda request, **_: request.headers.__setitem__("Scope", scope))
            return client

        def show(name, action):
            try:
                print(name, action())
            except botocore.exceptions.ClientError as error:
                print(name, error.response["Error"]["Code"])

        def presigned(scope):
            request = urllib.request.Request(s3().generate_presigned_url("get_object", key), headers={"Scope": scope})
            return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).read()

        def in_parts(client):
            upload = dict(key, UploadId=client.create_multipart_upload(**key)["UploadId"])
            part = client.upload_part(**upload, PartNumber=1, Body=b"parts")
            client.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
            return s3(url=sys.argv[2]).get_object(**key)["Body"].read()

        key = {"Bucket": "signed", "Key": "a/b c"}
        s3("Site2").create_bucket(Bucket="signed")
        s3("Site1 ; Site2").put_object(**key, Body=b"whole")
        for scope in ("Site2", "Site1 ; Site2", "everywhere"):
            show("get", lambda: s3(scope).get_object(**key)["Body"].read())
            show("presigned", lambda: presigned(scope))
        for scope in ("Site1 ; Site2", "Site1 & Site2", "everywhere"):
            show("parts", lambda: in_parts(s3(scope)))
            show("list", lambda: s3(scope).list_objects_v2(Bucket="signed")["KeyCount"])
        show("bucket", lambda: s3("Site1 & Site2").create_bucket(Bucket="signed"))
        show("buckets", lambda: s3("everywhere").list_buckets())
        show("unknown", lambda: s3("Site9").list_buckets())
        show("here", lambda: s3().list_objects_v2(Bucket="signed"))

        for scope in (None, "Site2"):
            s3(scope).create_bucket(Bucket="batch")
            s3(scope).put_object(Bucket="batch", Key="old", Body=b"old")
        for when in ("before-sign", "before-send"):
            both = s3("Site1 & Site2", when=when)
            show("batch", lambda: both.delete_objects(Bucket="batch", Delete={"Objects": [{"Key": "old"}]})["Deleted"])
            end = time.monotonic() + (30 if when == "before-send" else 0)
            while any(left := [s3(at).list_objects_v2(Bucket="batch")["KeyCount"] for at in (None, "Site2")]) and time.monotonic() < end:
                time.sleep(0.1)
            print("left", left)
        """;

    [Fact]
    public async Task One_site_and_otherwise_work_and_the_rest_is_refused_in_the_form_that_the_client_shows()
    {
        await using var sites = await servers.SitesAsync("s3", null);
        var ran = await sites.RunAsync("/usr/bin/python3", "-c", Client, sites.Agent(1).ToString(), sites.Direct(2).ToString());
        Assert.Equal(
            """
            get b'whole'
            presigned b'whole'
            get b'whole'
            presigned b'whole'
            get b'whole'
            presigned b'whole'
            parts b'parts'
            list 1
            parts SignedRequest
            list SignedRequest
            parts SignedRequest
            list SignedRequest
            bucket SignedRequest
            buckets SignedRequest
            unknown ScopeNotPossible
            here NoSuchBucket
            batch SignedRequest
            left [1, 1]
            batch [{'Key': 'old'}]
            left [0, 0]
            """,
            ran.Succeeded().Output.Trim());
    }
}
