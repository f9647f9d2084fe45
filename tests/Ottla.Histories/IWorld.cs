using Ottla.Client;
using Ottla.Network;

namespace Ottla.Histories;

/// <summary>What clients live in and judges report to: the simulator's cluster, or one of real processes.</summary>
/// <remarks>Its thread pool has one thread, so that clients share what they note without locks. So nothing here may block, and sockets go on in the pool.</remarks>
internal interface IWorld
{
    /// <summary>What chance decides in this run.</summary>
    Random Random { get; }

    /// <summary>Goes on so many ms later.</summary>
    Task Pass(long ms);

    /// <summary>A client has nothing to write for so many ms; a world may have it go on later, or sooner.</summary>
    Task Rest(long ms) => Pass(ms);

    /// <summary>Something happened that explains a finding.</summary>
    /// <param name="what">The kind; a constant.</param>
    /// <param name="who">Who does it.</param>
    /// <param name="whom">To whom or with what.</param>
    /// <param name="number">A size or a count.</param>
    void Note(string what, string who, string whom = "", long number = 0);

    /// <summary>Something is wrong, in a sentence. The first counts, and ends the run.</summary>
    void Find(string sentence);

    /// <summary>A client's program, on a machine of its own.</summary>
    (ClientOptions Options, NetworkPlatform Platform) Client(string name);
}
