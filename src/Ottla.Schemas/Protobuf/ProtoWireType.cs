namespace Ottla.Schemas.Protobuf;

/// <summary>The wire types of Protobuf, which are the low three bits of a field's tag.</summary>
internal static class ProtoWireType
{
    public const int Varint = 0;
    public const int Fixed64 = 1;
    public const int LengthPrefixed = 2;
    public const int StartGroup = 3;
    public const int EndGroup = 4;
    public const int Fixed32 = 5;
}
