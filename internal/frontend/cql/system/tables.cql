-- The system tables. Their sources give the values of a row in the order of the columns here,
-- and key columns stand first. A table without a source is always empty.

CREATE TABLE system.local (
    key text PRIMARY KEY, bootstrapped text, cluster_name text, gossip_generation int,
    cql_version text, native_protocol_version text, partitioner text, truncated_at map<uuid, blob>,
    broadcast_address inet, broadcast_port int, listen_address inet, listen_port int, rpc_address inet, rpc_port int,
    data_center text, rack text, host_id uuid, release_version text, schema_version uuid, tokens set<text>
) WITH comment = 'this node';

CREATE TABLE system.peers (
    peer inet PRIMARY KEY, preferred_ip inet, rpc_address inet,
    data_center text, rack text, host_id uuid, release_version text, schema_version uuid, tokens set<text>
) WITH comment = 'the other nodes that own ranges, without ports';

CREATE TABLE system.peers_v2 (
    peer inet, peer_port int, preferred_ip inet, preferred_port int, native_address inet, native_port int,
    data_center text, rack text, host_id uuid, release_version text, schema_version uuid, tokens set<text>,
    PRIMARY KEY (peer, peer_port)
) WITH comment = 'the other nodes that own ranges';

CREATE TABLE system.size_estimates (
    keyspace_name text, table_name text, range_start text, range_end text,
    mean_partition_size bigint, partitions_count bigint,
    PRIMARY KEY (keyspace_name, table_name, range_start, range_end)
) WITH comment = 'what tables have in the ranges that this node owns';

CREATE TABLE system.table_estimates (
    keyspace_name text, table_name text, range_type text, range_start text, range_end text,
    mean_partition_size bigint, partitions_count bigint,
    PRIMARY KEY (keyspace_name, table_name, range_type, range_start, range_end)
) WITH comment = 'what tables have in the ranges that this node is first for, of all nodes and in its datacenter';

CREATE TABLE system_schema.keyspaces (
    keyspace_name text PRIMARY KEY, durable_writes boolean, replication frozen<map<text, text>>
) WITH comment = 'keyspaces';

CREATE TABLE system_schema.tables (
    keyspace_name text, table_name text, id uuid, flags frozen<set<text>>,
    dclocal_read_repair_chance double, read_repair_chance double,
    additional_write_policy text, allow_auto_snapshot boolean, bloom_filter_fp_chance double,
    caching frozen<map<text, text>>, cdc boolean, comment text, compaction frozen<map<text, text>>,
    compression frozen<map<text, text>>, crc_check_chance double, default_time_to_live int,
    extensions frozen<map<text, blob>>, gc_grace_seconds int, incremental_backups boolean,
    max_index_interval int, memtable text, memtable_flush_period_in_ms int, min_index_interval int,
    read_repair text, speculative_retry text,
    PRIMARY KEY (keyspace_name, table_name)
) WITH comment = 'tables';

CREATE TABLE system_schema.columns (
    keyspace_name text, table_name text, column_name text,
    clustering_order text, column_name_bytes blob, kind text, position int, type text,
    PRIMARY KEY (keyspace_name, table_name, column_name)
) WITH comment = 'columns';

CREATE TABLE system_schema.types (
    keyspace_name text, type_name text, field_names frozen<list<text>>, field_types frozen<list<text>>,
    PRIMARY KEY (keyspace_name, type_name)
) WITH comment = 'user-defined types';

CREATE TABLE system_schema.dropped_columns (
    keyspace_name text, table_name text, column_name text, dropped_time timestamp, kind text, type text,
    PRIMARY KEY (keyspace_name, table_name, column_name)
) WITH comment = 'empty: a column that was dropped leaves nothing behind';

CREATE TABLE system_schema.views (
    keyspace_name text, view_name text, id uuid, base_table_id uuid, base_table_name text,
    include_all_columns boolean, where_clause text, dclocal_read_repair_chance double, read_repair_chance double,
    additional_write_policy text, allow_auto_snapshot boolean, bloom_filter_fp_chance double,
    caching frozen<map<text, text>>, cdc boolean, comment text, compaction frozen<map<text, text>>,
    compression frozen<map<text, text>>, crc_check_chance double, default_time_to_live int,
    extensions frozen<map<text, blob>>, gc_grace_seconds int, incremental_backups boolean,
    max_index_interval int, memtable text, memtable_flush_period_in_ms int, min_index_interval int,
    read_repair text, speculative_retry text,
    PRIMARY KEY (keyspace_name, view_name)
) WITH comment = 'empty: there are no materialized views';

CREATE TABLE system_schema.indexes (
    keyspace_name text, table_name text, index_name text, kind text, options frozen<map<text, text>>,
    PRIMARY KEY (keyspace_name, table_name, index_name)
) WITH comment = 'secondary index definitions';

CREATE TABLE system_schema.triggers (
    keyspace_name text, table_name text, trigger_name text, options frozen<map<text, text>>,
    PRIMARY KEY (keyspace_name, table_name, trigger_name)
) WITH comment = 'empty: there are no triggers';

CREATE TABLE system_schema.functions (
    keyspace_name text, function_name text, argument_types frozen<list<text>>,
    argument_names frozen<list<text>>, body text, called_on_null_input boolean, language text, return_type text,
    PRIMARY KEY (keyspace_name, function_name, argument_types)
) WITH comment = 'empty: there are no user-defined functions';

CREATE TABLE system_schema.aggregates (
    keyspace_name text, aggregate_name text, argument_types frozen<list<text>>,
    final_func text, initcond text, return_type text, state_func text, state_type text,
    PRIMARY KEY (keyspace_name, aggregate_name, argument_types)
) WITH comment = 'empty: there are no user-defined aggregates';

CREATE TABLE system_virtual_schema.keyspaces (
    keyspace_name text PRIMARY KEY
) WITH comment = 'virtual keyspace definitions';

CREATE TABLE system_virtual_schema.tables (
    keyspace_name text, table_name text, comment text,
    PRIMARY KEY (keyspace_name, table_name)
) WITH comment = 'virtual table definitions';

CREATE TABLE system_virtual_schema.columns (
    keyspace_name text, table_name text, column_name text,
    clustering_order text, column_name_bytes blob, kind text, position int, type text,
    PRIMARY KEY (keyspace_name, table_name, column_name)
) WITH comment = 'virtual column definitions';

CREATE TABLE system_traces.sessions (
    session_id uuid PRIMARY KEY, client inet, command text, coordinator inet, coordinator_port int,
    duration int, parameters map<text, text>, request text, started_at timestamp
) WITH comment = 'empty: requests are not traced';

CREATE TABLE system_traces.events (
    session_id uuid, event_id timeuuid, activity text, source inet, source_elapsed int, source_port int, thread text,
    PRIMARY KEY (session_id, event_id)
) WITH comment = 'empty: requests are not traced';

CREATE TABLE system_auth.roles (
    role text PRIMARY KEY, can_login boolean, is_superuser boolean, member_of set<text>, salted_hash text
) WITH comment = 'users, without the hashes of their passwords';

CREATE TABLE system_auth.role_members (
    role text, member text,
    PRIMARY KEY (role, member)
) WITH comment = 'who was granted which role';

CREATE TABLE system_auth.role_permissions (
    role text, resource text, permissions set<text>,
    PRIMARY KEY (role, resource)
) WITH comment = 'what users were granted';

CREATE TABLE system_views.clients (
    address inet, port int, hostname text, connection_stage text, protocol_version int,
    client_options frozen<map<text, text>>, driver_name text, driver_version text,
    username text, keyspace_name text, request_count bigint, ssl_enabled boolean, ssl_protocol text, ssl_cipher_suite text,
    PRIMARY KEY (address, port)
) WITH comment = 'the CQL connections to this node';

CREATE TABLE system_views.hints (
    host_id uuid, kind text, hints bigint, rows bigint, bytes bigint, oldest timestamp, replaying boolean, last_error text,
    PRIMARY KEY (host_id, kind)
) WITH comment = 'the writes that this node keeps for others';

CREATE TABLE system_views.repair (
    keyspace_name text, table_name text, oldest_unverified_seconds bigint, never_verified int,
    clean_leaves int, dirty_leaves int, rows_repaired bigint, bytes_repaired bigint,
    PRIMARY KEY (keyspace_name, table_name)
) WITH comment = 'how far anti-entropy is on this node';

CREATE TABLE system_views.ranges (
    keyspace_name text, range int, first_token bigint, last_token bigint,
    replicas frozen<list<uuid>>, next_replicas frozen<list<uuid>>,
    PRIMARY KEY (keyspace_name, range)
) WITH comment = 'the host ids that each range is read from, and those that it is moving to';

CREATE TABLE system."IndexInfo" (
    table_name text, index_name text, value blob,
    PRIMARY KEY (table_name, index_name)
) WITH comment = 'built column indexes';

CREATE TABLE system_views.index_builds (
    keyspace_name text, index_name text, table_name text, built boolean, percent int,
    PRIMARY KEY (keyspace_name, index_name)
) WITH comment = 'how far this node has built each secondary index';
