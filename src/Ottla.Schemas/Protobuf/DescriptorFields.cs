namespace Ottla.Schemas.Protobuf;

/// <summary>
/// The field numbers of the messages in Google's descriptor.proto, which defines the binary form of a .proto file.
/// </summary>
internal static class DescriptorFields
{
    /// <summary>FileDescriptorProto.</summary>
    public static class FileProto
    {
        public const int Name = 1;
        public const int Package = 2;
        public const int Dependency = 3;
        public const int MessageType = 4;
        public const int EnumType = 5;
        public const int Service = 6;
        public const int Extension = 7;
        public const int Options = 8;
        public const int PublicDependency = 10;
        public const int WeakDependency = 11;
        public const int Syntax = 12;
        public const int Edition = 14;
        public const int OptionDependency = 15;
    }

    /// <summary>DescriptorProto.</summary>
    public static class MessageProto
    {
        public const int Name = 1;
        public const int Field = 2;
        public const int NestedType = 3;
        public const int EnumType = 4;
        public const int ExtensionRange = 5;
        public const int Extension = 6;
        public const int Options = 7;
        public const int OneofDecl = 8;
        public const int ReservedRange = 9;
        public const int ReservedName = 10;
        public const int Visibility = 11;
    }

    /// <summary>FieldDescriptorProto.</summary>
    public static class FieldProto
    {
        public const int Name = 1;
        public const int Extendee = 2;
        public const int Number = 3;
        public const int Label = 4;
        public const int Type = 5;
        public const int TypeName = 6;
        public const int DefaultValue = 7;
        public const int Options = 8;
        public const int OneofIndex = 9;
        public const int JsonName = 10;
        public const int Proto3Optional = 17;
    }

    /// <summary>OneofDescriptorProto.</summary>
    public static class OneofProto
    {
        public const int Name = 1;
        public const int Options = 2;
    }

    /// <summary>EnumDescriptorProto.</summary>
    public static class EnumProto
    {
        public const int Name = 1;
        public const int Value = 2;
        public const int Options = 3;
        public const int ReservedRange = 4;
        public const int ReservedName = 5;
        public const int Visibility = 6;
    }

    /// <summary>EnumValueDescriptorProto.</summary>
    public static class EnumValueProto
    {
        public const int Name = 1;
        public const int Number = 2;
        public const int Options = 3;
    }

    /// <summary>ServiceDescriptorProto.</summary>
    public static class ServiceProto
    {
        public const int Name = 1;
        public const int Method = 2;
        public const int Options = 3;
    }

    /// <summary>MethodDescriptorProto.</summary>
    public static class MethodProto
    {
        public const int Name = 1;
        public const int InputType = 2;
        public const int OutputType = 3;
        public const int Options = 4;
        public const int ClientStreaming = 5;
        public const int ServerStreaming = 6;
    }

    /// <summary>An extension range or a reserved range.</summary>
    public static class RangeProto
    {
        public const int Start = 1;
        public const int End = 2;
    }
}
