using Ottla.TestSupport.Processes;
using Ottla.Tiering.Stores;
using static Ottla.Tiering.Tests.Buckets.TestStores;

namespace Ottla.Tiering.Tests.Buckets;

[Long]
public sealed class S3ContractTests(S3Server s3) : BucketContract, IClassFixture<S3Server>
{
    protected override IObjectStore Open(string name = S3Server.Bucket) => OpenS3(s3.Endpoint, name);
}
