namespace Cheops.Tests.System.Everyday;

// The tests of one application run one after the other, on the same servers.

/// <summary>The tests with the registry.</summary>
[CollectionDefinition(Name)]
public sealed class WithRegistry : ICollectionFixture<RegistryServers>
{
    public const string Name = "Registry";
}

/// <summary>The tests with MinIO.</summary>
[CollectionDefinition(Name)]
public sealed class WithS3 : ICollectionFixture<S3Servers>
{
    public const string Name = "S3";
}

/// <summary>The tests with Gitea.</summary>
[CollectionDefinition(Name)]
public sealed class WithGitea : ICollectionFixture<GiteaServers>
{
    public const string Name = "Gitea";
}

/// <summary>The tests with Alertmanager.</summary>
[CollectionDefinition(Name)]
public sealed class WithAlertmanager : ICollectionFixture<AlertmanagerServers>
{
    public const string Name = "Alertmanager";
}

/// <summary>The tests with PouchDB.</summary>
[CollectionDefinition(Name)]
public sealed class WithCouch : ICollectionFixture<CouchServers>
{
    public const string Name = "Couch";
}

/// <summary>The tests with Django REST Framework.</summary>
[CollectionDefinition(Name)]
public sealed class WithStock : ICollectionFixture<StockServers>
{
    public const string Name = "Stock";
}

/// <summary>The tests with Radicale.</summary>
[CollectionDefinition(Name)]
public sealed class WithDav : ICollectionFixture<DavServers>
{
    public const string Name = "Dav";
}

/// <summary>The tests with PowerDNS.</summary>
[CollectionDefinition(Name)]
public sealed class WithDns : ICollectionFixture<DnsServers>
{
    public const string Name = "Dns";
}

/// <summary>The tests with Vault.</summary>
[CollectionDefinition(Name)]
public sealed class WithVault : ICollectionFixture<VaultServers>
{
    public const string Name = "Vault";
}

/// <summary>The tests with RabbitMQ.</summary>
[CollectionDefinition(Name)]
public sealed class WithBroker : ICollectionFixture<BrokerServers>
{
    public const string Name = "Broker";
}

/// <summary>The tests with Consul.</summary>
[CollectionDefinition(Name)]
public sealed class WithConsul : ICollectionFixture<ConsulServers>
{
    public const string Name = "Consul";
}

/// <summary>The tests with Meilisearch.</summary>
[CollectionDefinition(Name)]
public sealed class WithSearch : ICollectionFixture<SearchServers>
{
    public const string Name = "Search";
}

/// <summary>The tests with InfluxDB.</summary>
[CollectionDefinition(Name)]
public sealed class WithSeries : ICollectionFixture<SeriesServers>
{
    public const string Name = "Series";
}

/// <summary>The tests with Node-RED.</summary>
[CollectionDefinition(Name)]
public sealed class WithFlows : ICollectionFixture<FlowsServers>
{
    public const string Name = "Flows";
}

/// <summary>The tests with Caddy.</summary>
[CollectionDefinition(Name)]
public sealed class WithWeb : ICollectionFixture<WebServers>
{
    public const string Name = "Web";
}
