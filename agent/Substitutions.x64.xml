<!--
  The executable runs on every x64 processor, also on QEMU's default one, which lacks SSSE3. Compiled for that, the framework's search for a
  set of bytes still takes its vector path where the processor has SSSE3, but shuffles each vector byte by byte. Its plain loop is faster.
-->
<linker>
  <assembly fullname="System.Private.CoreLib">
    <type fullname="System.Buffers.IndexOfAnyAsciiSearcher">
      <method signature="System.Boolean get_IsVectorizationSupported()" body="stub" value="false" />
    </type>
  </assembly>
</linker>
