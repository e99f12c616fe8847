namespace Cheops.Tests.Unit.Architecture;

/// <summary>A rule of the architecture holds only as far as the reader sees references.</summary>
public sealed class AssemblyReaderTests
{
    private static readonly List<CompiledType> Planted = AssemblyReader.Read(
        typeof(Target).Assembly, name => name.StartsWith(typeof(Target).Namespace + ".", StringComparison.Ordinal));

    [Theory]
    [InlineData(typeof(NamesBase), typeof(Target))]
    [InlineData(typeof(NamesInterface), typeof(ITarget))]
    [InlineData(typeof(NamesConstraint<>), typeof(Target))]
    [InlineData(typeof(NamesAttribute), typeof(TargetAttribute))]
    [InlineData(typeof(NamesAttributeArgument), typeof(Target))]
    [InlineData(typeof(NamesField), typeof(Target))]
    [InlineData(typeof(INamesParameter), typeof(Target))]
    [InlineData(typeof(NamesLocal), typeof(Target))]
    [InlineData(typeof(NamesMethod), typeof(Target))]
    [InlineData(typeof(NamesStaticField), typeof(Target))]
    [InlineData(typeof(NamesTypeToken), typeof(Target))]
    [InlineData(typeof(NamesTypeArgument), typeof(Target))]
    [InlineData(typeof(NamesInLambda), typeof(Target))]
    [InlineData(typeof(NamesCaught), typeof(TargetException))]
    public void Each_kind_of_reference_is_seen(Type planted, Type target) => Assert.Contains(target.FullName!, Of(planted).Types);

    [Fact]
    public void What_is_not_named_is_not_seen() => Assert.DoesNotContain(typeof(Target).FullName!, Of(typeof(HasLiterals)).Types);

    [Fact]
    public void A_call_in_a_lambda_counts_for_the_outermost_type() =>
        Assert.Contains($"{typeof(Target).FullName}.{nameof(Target.Count)}", Of(typeof(NamesInLambda)).Methods);

    [Theory]
    [InlineData("a constant")]
    [InlineData("a string")]
    [InlineData("some bytes")]
    public void Each_kind_of_literal_is_seen(string literal) => Assert.Contains(literal, Of(typeof(HasLiterals)).Literals);

    private static CompiledType Of(Type type) => Planted.Single(one => one.Name == type.Name);
}
