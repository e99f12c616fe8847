using System.Collections.Immutable;
using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text;
using System.Text.RegularExpressions;

namespace Cheops.Tests.Unit.Architecture;

/// <summary>
/// Reads what the types of a compiled assembly name. Using lines would miss parent namespaces, qualified names and <c>var</c>. The
/// compiler leaves no trace of <c>nameof</c> or of the type that declares a constant, so these are not seen.
/// </summary>
internal sealed class AssemblyReader : ISignatureTypeProvider<string, object?>
{
    private static readonly Dictionary<short, OperandType> Operands = typeof(OpCodes).GetFields(BindingFlags.Public | BindingFlags.Static)
        .Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value, code => code.OperandType);

    private readonly PEReader _image;
    private readonly MetadataReader _metadata;
    private readonly CompiledType _found;

    private AssemblyReader(PEReader image, TypeDefinition type)
    {
        (_image, _metadata) = (image, image.GetMetadataReader());
        _found = new CompiledType(_metadata.GetString(type.Namespace), _metadata.GetString(type.Name));
        ReadType(type);
    }

    /// <summary>Reads the top-level types that <paramref name="isWanted"/> selects by their full names.</summary>
    public static List<CompiledType> Read(Assembly assembly, Func<string, bool> isWanted)
    {
        using var image = new PEReader(File.OpenRead(assembly.Location));
        var metadata = image.GetMetadataReader();
        return
        [
            .. metadata.TypeDefinitions.Select(metadata.GetTypeDefinition)
                .Where(type => !type.IsNested && isWanted(FullName(metadata, type.Namespace, type.Name)))
                .Select(type => new AssemblyReader(image, type)._found),
        ];
    }

    private static string FullName(MetadataReader metadata, StringHandle space, StringHandle name) =>
        $"{metadata.GetString(space)}.{metadata.GetString(name)}".TrimStart('.');

    private void ReadType(TypeDefinition type)
    {
        if (!type.BaseType.IsNil) ReadToken(type.BaseType);
        foreach (var one in type.GetInterfaceImplementations()) ReadToken(_metadata.GetInterfaceImplementation(one).Interface);
        ReadAttributes(type.GetCustomAttributes());
        ReadConstraints(type.GetGenericParameters());
        foreach (var one in type.GetProperties()) ReadAttributes(_metadata.GetPropertyDefinition(one).GetCustomAttributes());
        foreach (var one in type.GetEvents()) ReadAttributes(_metadata.GetEventDefinition(one).GetCustomAttributes());
        foreach (var one in type.GetFields()) ReadField(_metadata.GetFieldDefinition(one));
        foreach (var one in type.GetMethods()) ReadMethod(_metadata.GetMethodDefinition(one));
        foreach (var one in type.GetNestedTypes()) ReadType(_metadata.GetTypeDefinition(one));
    }

    private void ReadField(FieldDefinition field)
    {
        field.DecodeSignature(this, null);
        ReadAttributes(field.GetCustomAttributes());
        ReadConstant(field.GetDefaultValue());
    }

    private void ReadMethod(MethodDefinition method)
    {
        method.DecodeSignature(this, null);
        ReadAttributes(method.GetCustomAttributes());
        ReadConstraints(method.GetGenericParameters());
        foreach (var parameter in method.GetParameters().Select(_metadata.GetParameter))
        {
            ReadAttributes(parameter.GetCustomAttributes());
            ReadConstant(parameter.GetDefaultValue());
        }

        if (method.RelativeVirtualAddress == 0) return;
        var body = _image.GetMethodBody(method.RelativeVirtualAddress);
        if (!body.LocalSignature.IsNil) _metadata.GetStandaloneSignature(body.LocalSignature).DecodeLocalSignature(this, null);
        foreach (var region in body.ExceptionRegions.Where(region => !region.CatchType.IsNil)) ReadToken(region.CatchType);
        ReadInstructions(body.GetILReader());
    }

    private void ReadInstructions(BlobReader code)
    {
        while (code.RemainingBytes > 0)
        {
            var first = code.ReadByte();
            var operand = Operands[first == 0xFE ? unchecked((short)(0xFE00 | code.ReadByte())) : first];
            if (operand is OperandType.InlineField or OperandType.InlineMethod or OperandType.InlineTok or OperandType.InlineType)
            {
                ReadToken(MetadataTokens.EntityHandle(code.ReadInt32()));
            }
            else if (operand == OperandType.InlineString)
            {
                _found.Literals.Add(_metadata.GetUserString((UserStringHandle)MetadataTokens.Handle(code.ReadInt32())));
            }
            else
            {
                var size = operand switch
                {
                    OperandType.InlineNone => 0,
                    OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                    OperandType.InlineVar => 2,
                    OperandType.InlineI8 or OperandType.InlineR => 8,
                    OperandType.InlineSwitch => 4 * code.ReadInt32(),
                    _ => 4,
                };
                code.Offset += size;
            }
        }
    }

    // Notes the types in a token, and returns the one that it is or that declares it.
    private string ReadToken(EntityHandle token)
    {
        switch (token.Kind)
        {
            case HandleKind.TypeDefinition:
                return GetTypeFromDefinition(_metadata, (TypeDefinitionHandle)token, 0);
            case HandleKind.TypeReference:
                return GetTypeFromReference(_metadata, (TypeReferenceHandle)token, 0);
            case HandleKind.TypeSpecification:
                return GetTypeFromSpecification(_metadata, null, (TypeSpecificationHandle)token, 0);
            case HandleKind.FieldDefinition:
                var field = _metadata.GetFieldDefinition((FieldDefinitionHandle)token);
                ReadData(field);
                return ReadToken(field.GetDeclaringType());
            case HandleKind.MethodDefinition:
                var method = _metadata.GetMethodDefinition((MethodDefinitionHandle)token);
                return ReadMember(method.GetDeclaringType(), method.Name);
            case HandleKind.MemberReference:
                var member = _metadata.GetMemberReference((MemberReferenceHandle)token);
                return ReadMember(member.Parent, member.Name);
            case HandleKind.MethodSpecification:
                var generic = _metadata.GetMethodSpecification((MethodSpecificationHandle)token);
                generic.DecodeSignature(this, null);
                return ReadToken(generic.Method);
            default:
                throw new NotSupportedException($"{_found.Name} has a token of the kind {token.Kind}");
        }
    }

    private string ReadMember(EntityHandle parent, StringHandle name)
    {
        var type = ReadToken(parent);
        _found.Methods.Add($"{type}.{_metadata.GetString(name)}");
        return type;
    }

    // A UTF-8 literal is the data of a field in a global helper type, and ends with a zero byte.
    private void ReadData(FieldDefinition field)
    {
        if (field.GetRelativeVirtualAddress() is not (> 0 and var address)) return;
        var data = _image.GetSectionData(address).GetReader();
        if (data.IndexOf(0) is > 0 and var length) _found.Literals.Add(data.ReadUTF8(length));
    }

    private void ReadConstant(ConstantHandle handle)
    {
        if (handle.IsNil || _metadata.GetConstant(handle) is not { TypeCode: ConstantTypeCode.String } constant) return;
        _found.Literals.Add(Encoding.Unicode.GetString(_metadata.GetBlobBytes(constant.Value)));
    }

    private void ReadAttributes(CustomAttributeHandleCollection attributes)
    {
        foreach (var attribute in attributes.Select(_metadata.GetCustomAttribute))
        {
            ReadToken(attribute.Constructor);

            // An argument typeof(T) is stored as the text of T's name.
            var arguments = Encoding.Latin1.GetString(_metadata.GetBlobBytes(attribute.Value));
            _found.Literals.Add(arguments);
            _found.Types.UnionWith(Regex.Matches(arguments, @"(?<!, )Cheops(\.\w+)+(`\d)?").Select(name => name.Value));
        }
    }

    private void ReadConstraints(GenericParameterHandleCollection parameters)
    {
        foreach (var constraint in parameters.SelectMany(parameter => _metadata.GetGenericParameter(parameter).GetConstraints()))
            ReadToken(_metadata.GetGenericParameterConstraint(constraint).Type);
    }

    private string Note(StringHandle space, StringHandle name)
    {
        var type = FullName(_metadata, space, name);
        _found.Types.Add(type);
        return type;
    }

    public string GetTypeFromDefinition(MetadataReader reader, TypeDefinitionHandle handle, byte rawTypeKind)
    {
        var type = reader.GetTypeDefinition(handle);
        return type.IsNested ? ReadToken(type.GetDeclaringType()) : Note(type.Namespace, type.Name);
    }

    public string GetTypeFromReference(MetadataReader reader, TypeReferenceHandle handle, byte rawTypeKind)
    {
        var type = reader.GetTypeReference(handle);
        return type.ResolutionScope.Kind == HandleKind.TypeReference ? ReadToken(type.ResolutionScope) : Note(type.Namespace, type.Name);
    }

    public string GetTypeFromSpecification(
        MetadataReader reader, object? genericContext, TypeSpecificationHandle handle, byte rawTypeKind) =>
        reader.GetTypeSpecification(handle).DecodeSignature(this, null);

    // The decoder has visited the parts of a composed type before it calls one of these.
    public string GetGenericInstantiation(string genericType, ImmutableArray<string> typeArguments) => genericType;

    public string GetArrayType(string elementType, ArrayShape shape) => elementType;

    public string GetSZArrayType(string elementType) => elementType;

    public string GetByReferenceType(string elementType) => elementType;

    public string GetPointerType(string elementType) => elementType;

    public string GetPinnedType(string elementType) => elementType;

    public string GetModifiedType(string modifier, string unmodifiedType, bool isRequired) => unmodifiedType;

    public string GetFunctionPointerType(MethodSignature<string> signature) => "";

    public string GetGenericMethodParameter(object? genericContext, int index) => "";

    public string GetGenericTypeParameter(object? genericContext, int index) => "";

    public string GetPrimitiveType(PrimitiveTypeCode typeCode) => "";
}
