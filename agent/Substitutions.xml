<!--
  Code of packages and the framework that the agent must never run. Where it would be called, it throws instead, and is not compiled in.
  Size alone is no reason for an entry. scripts/publish fails when a name here fits nothing any more.
-->
<linker>
  <!-- Keys and values of the table are bytes: no object is serialized. The serializer for objects is not safe under Native AOT. -->
  <assembly fullname="FASTER.core">
    <type fullname="FASTER.core.ObjectSerializer">
      <method signature="System.Func`1&lt;FASTER.core.IObjectSerializer`1&lt;T&gt;&gt; Get`1()" body="remove" />
    </type>
    <type fullname="FASTER.core.GenericAllocator`2">
      <method signature="System.Void .ctor(FASTER.core.LogSettings,FASTER.core.SerializerSettings`2&lt;Key,Value&gt;,FASTER.core.IFasterEqualityComparer`1&lt;Key&gt;,System.Action`2&lt;System.Int64,System.Int64&gt;,FASTER.core.LightEpoch,System.Action`1&lt;FASTER.core.CommitInfo&gt;,Microsoft.Extensions.Logging.ILogger)" body="remove" />
    </type>
  </assembly>
  <!-- Nothing that a certificate names is downloaded, whoever verifies it: a chain is what the other side sends, and what is trusted. -->
  <assembly fullname="System.Security.Cryptography">
    <type fullname="System.Security.Cryptography.X509Certificates.X509ChainPolicy">
      <method signature="System.Boolean get_DisableCertificateDownloads()" body="stub" value="true" />
    </type>
    <type fullname="System.Net.Http.X509ResourceClient">
      <method signature="System.Threading.Tasks.Task`1&lt;System.Byte[]&gt; DownloadAssetCore(System.String,System.TimeSpan,System.Boolean)" body="remove" />
    </type>
  </assembly>
  <!-- Nor is what an authority says of a certificate of our own: all are shown as they are in their files (Hosting/Certificates). -->
  <assembly fullname="System.Net.Security">
    <type fullname="System.Net.Http.X509ResourceClient">
      <method signature="System.Threading.Tasks.Task`1&lt;System.Byte[]&gt; DownloadAssetCore(System.String,System.TimeSpan,System.Boolean)" body="remove" />
    </type>
  </assembly>
</linker>
