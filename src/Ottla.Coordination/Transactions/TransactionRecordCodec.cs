using Ottla.Broker.Coordination.Shards;
using Ottla.Protocol.CoordinatorRecords;
using Ottla.Protocol.Wire;

namespace Ottla.Broker.Coordination.Transactions;

/// <summary>Records of `__transaction_state` as bytes: the key is a transactional id, the value a <see cref="Transaction"/>.</summary>
internal static class TransactionRecordCodec
{
    private const short KeyOfTransaction = 0;

    /// <param name="record">The key a transactional id, the value a transaction, or null.</param>
    /// <param name="flexible">`transaction.version` 1 and above.</param>
    public static RawRecord Write(CoordinatorRecord record, bool flexible)
    {
        using var writer = new MessageWriter();
        StoredRecords.WriteKey(writer, new TransactionLogKey { TransactionalId = (string)record.Key });
        var keyLength = writer.Length;
        if (record.Value is Transaction transaction) StoredRecords.WriteValue(writer, transaction.ToValue(flexible), flexible ? (short)1 : (short)0);
        var bytes = writer.WrittenSpan.ToArray();
        return new RawRecord(bytes.AsMemory(0, keyLength), record.Value is null ? default(ReadOnlyMemory<byte>?) : bytes.AsMemory(keyLength));
    }

    /// <summary>Null: a record of a kind from the future.</summary>
    /// <exception cref="MalformedMessageException">The bytes are not what their key says.</exception>
    /// <exception cref="UnsupportedVersionException">A value of a version that is newer than this program.</exception>
    public static CoordinatorRecord? Read(RawRecord record)
    {
        if (StoredRecords.ReadRecordKey(record.Key) != KeyOfTransaction) return null;
        var id = StoredRecords.ReadKey<TransactionLogKey>(record.Key).TransactionalId;
        return new CoordinatorRecord(id, record.Value is { } value ? Transaction.From(id, StoredRecords.ReadValue<TransactionLogValue>(value)) : null);
    }
}
