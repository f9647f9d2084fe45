namespace Ottla.Conformance.Tests.Clusters;

internal enum Listener
{
    Broker,
    Controller,
}

internal enum User
{
    /// <summary>A super user on a listener without authentication.</summary>
    Anonymous,

    /// <summary>A super user who has logged in, as delegation tokens require.</summary>
    Admin,

    /// <summary>Has no rights.</summary>
    Nobody,

    /// <summary>May describe every resource, and nothing else.</summary>
    Viewer,

    /// <summary>May read and write every topic, but use no group and no transactional ID.</summary>
    TopicsOnly,

    /// <summary>May use every group and transactional ID, but no topic.</summary>
    GroupsOnly,
}

/// <summary>Who sends a request, and to which listener of node 1.</summary>
internal readonly record struct Route(Listener Listener, User User);
