# The part of cassandra.yaml that no test varies.
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
num_tokens: 1
auto_bootstrap: false
block_for_peers_timeout_in_secs: 0
crypto_provider: [{class_name: org.apache.cassandra.security.JREProvider}]

# With these, a node reads its own replica first.
endpoint_snitch: GossipingPropertyFileSnitch
dynamic_snitch: false

# Small, because several nodes share one machine.
concurrent_reads: 4
concurrent_writes: 8
concurrent_counter_writes: 2
concurrent_materialized_view_writes: 2
concurrent_compactors: 1
memtable_flush_writers: 1
networking_cache_size: 16MiB
counter_cache_size: 0MiB
top_partitions_enabled: false
