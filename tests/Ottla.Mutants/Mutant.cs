using System.Security.Cryptography;
using System.Text;
using Mono.Cecil.Cil;

namespace Ottla.Mutants;

/// <summary>One small change: the replacement runs instead of the site's instruction.</summary>
internal sealed record Mutant(Site Site, string Change, params Instruction[] Replacement)
{
    /// <summary>Returns a uniform sample. A change to other code leaves most of the sample as it is.</summary>
    public static IEnumerable<Mutant> Sample(IEnumerable<Mutant> mutants, int seed, int count) =>
        mutants
            .GroupBy(mutant => $"{seed} {mutant.Site.File} {mutant.Site.Text} {mutant.Change}")
            .SelectMany(alike => alike.Select((mutant, index) => (Mutant: mutant, Rank: Hash($"{alike.Key} {index}"))))
            .OrderBy(ranked => ranked.Rank)
            .Take(count)
            .Select(ranked => ranked.Mutant);

    public static ulong Hash(string text) => BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    public override string ToString() => $"{Site.File}:{Site.Line}: {Change}";
}
