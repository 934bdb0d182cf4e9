#include "viz/explain/catalog.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

namespace graftd::viz::explain {

namespace {

using diagnosis::CauseCode;
using diagnosis::Severity;

constexpr auto known_messages = std::to_array<CatalogRow>({
    // Requests come first, because their lines quote keys, which can contain any text.
    {"error:etcdserver: no space|err is etcdserver: no space", Signal::over_quota},
    {"took too long & error:context |error:etcdserver: request timed|error:etcdserver: leader|"
     "error:etcdserver: no leader",
     Signal::request_timeout},
    {"apply request took too long|apply entries took too long", Signal::slow_request},
    {"took too long ( & to execute", Signal::slow_request},
    {"request stats|warning: slow request |msg:slow request,", Signal::slow_request},
    {"audit: request denied & a connection with the unverified certificate",
     Signal::inbound_client_tls},
    {"client limit reached", Signal::client_limit},
    {"msg:trace[|audit: request allowed", Signal::routine, Scope::any_level},

    // Messages that resemble those below but have other causes.
    {"audit: request denied|check is now|check socket connection failed", Signal::uncataloged},
    {"no space left on device & inotify|cgroup|alloc_id", Signal::uncataloged},
    {"expiration: failed to revoke|:pq: |] "
     "secrets.|client.alloc_runner|client.driver_mgr|pod_workers.go",
     Signal::uncataloged},

    // Disk space, quota and memory.
    {"no space left on device & error performing rpc|failed to appendentries",
     Signal::remote_disk_full},
    {"no space left on device|disk quota exceeded|not enough space on the disk",
     Signal::no_disk_space},
    {"disk is full", Signal::no_disk_space},
    {"disk space is low; rejecting", Signal::low_disk_space},
    {"alarm disarmed|alarm cleared & nospace", Signal::alarm_cleared, Scope::any_level},
    {"nospace alarm raised; & until it is disarmed", Signal::over_quota},
    {"nospace alarm raised;", Signal::over_graftd_quota},
    {"alarm disarmed|/health excluded alarm", Signal::routine},
    {"database space exceeded|exceeded backend quota|etcdserver: no space", Signal::over_quota},
    {"alarm:nospace|alarm nospace", Signal::over_quota},
    {"killed process|out of memory: kill process|oom-kill:constraint",
     Signal::oom_kill,
     Scope::service_line},
    {"killed by the oom killer|result 'oom-kill'|systemd-oomd killed",
     Signal::oom_kill,
     Scope::service_line},
    {"oomkilled: true|oomkilled:true| oomkilled & reason: |true", Signal::oom_kill},
    {"runtime: out of memory|fatal error: out of memory|std::bad_alloc", Signal::allocation_failed},
    {"cannot allocate memory & runtime|mmap|database|bolt", Signal::allocation_failed},
    {"input/output error|read-only file system", Signal::io_error},
    {"too many open files|80% of file descriptors|80% of the file descriptor",
     Signal::out_of_descriptors},

    // Lost and damaged data.
    {"tocommit(|state.commit  & is out of range", Signal::log_regressed},
    {"has already been bootstrapped", Signal::log_regressed},
    {"data directory is an older copy|data directory is empty, but a peer", Signal::log_regressed},
    {"refusing to rejoin cluster & server_rejoin_age_max", Signal::log_regressed},
    {"crc mismatch|crc checksum failed|snap file is corrupt|corrupted snapshot file",
     Signal::damaged_file},
    {"cannot be repaired|failed to repair wal|wal: max entry size limit exceeded",
     Signal::damaged_file},
    {"wal: file not found|wal: snapshot not found|wal: snapshot mismatch|wal: slice bounds|"
     "wal: conflicting metadata",
     Signal::damaged_file},
    {"failed to recover v3 backend|recovering backend from snapshot error|"
     "failed to find database snapshot file",
     Signal::damaged_file},
    {"invalid database|checksum error|file size too small & open|bolt|raft|panic",
     Signal::damaged_file},
    {"freepages: failed to get all|invalid freelist page|invalid page type|page expected to be",
     Signal::damaged_file},
    {"already freed & page ", Signal::damaged_file},
    {"range failed to find revision|range cannot find rev|unexpected smaller revision|"
     "failed to unmarshal mvccpb|cannot unmarshal event",
     Signal::damaged_file},
    {"failed to load any existing snapshots|wal is corrupt|verification checksum failed",
     Signal::damaged_file},
    {"failed to restore any of the available snapshots|panic: log not found|failed to get last log "
     "at index",
     Signal::damaged_file},
    {"is damaged: |database disk image is malformed", Signal::damaged_file},
    {"found different hash values|hashes must match|compaction hash mismatch|"
     "found hash mismatch|mismatched hashes",
     Signal::hash_mismatch},
    {"alarm:corrupt|alarm corrupt|etcdserver: corrupt cluster|"
     "found data inconsistency with peers",
     Signal::hash_mismatch},

    // Identity and addresses.
    {"cluster id mismatch", Signal::foreign_cluster},
    {"belongs to another cluster|but has bootstrapped a new one|are separate clusters",
     Signal::foreign_cluster},
    {"permanently removed from the cluster|data-dir used by this member must be removed",
     Signal::self_removed},
    {"node has been removed from the|node was removed from the|"
     "tombstone file has been detected",
     Signal::self_removed,
     Scope::any_level},
    {"message from removed member|because it was removed|since it was removed",
     Signal::removed_peer},
    {"since node is not in configuration", Signal::removed_peer},
    {"bind: cannot assign requested|bind: address already in use|"
     "expected ip in url for binding",
     Signal::cannot_listen},
    {"failed to resolve url host|failed resolving host|could not resolve host|"
     "resolve during srv discovery",
     Signal::unresolved_name},
    {"failed to resolve & initial-cluster|peerurls", Signal::unresolved_name},
    {"error validating peerurls|but missing from --initial|--initial-cluster must include|"
     "couldn't find local name",
     Signal::address_mismatch},
    {"a member of the etcd cluster. found", Signal::address_mismatch, Scope::any_level},
    {"address is not advertisable|found duplicate address in configuration|"
     "cluster rejected the new peer address",
     Signal::address_mismatch},
    {"streaming request; id mismatch|request ignored (id mismatch|message to mismatch member|"
     "conflicting address for",
     Signal::misdirected},
    {", but found  & at its address", Signal::misdirected},
    {"multiple private ipv4 addresses|no private ipv4 address|advertise to localhost is unsafe",
     Signal::no_advertise_address},
    {"duplicate node name found|has conflicting node id", Signal::duplicate_name},
    {"no installed keys could decrypt|remote state is not encrypted|remote state is encrypted and",
     Signal::gossip_key_mismatch},
    {"token ca hash does not match", Signal::peer_certificate_invalid},

    // Incoming TLS connections. A connection that ends without a handshake is a port probe.
    {"rejected connection & does not match any of dnsnames|ip-addresses:|ipaddresses [",
     Signal::inbound_peer_tls,
     Scope::any_level},
    {"rejected connection on peer|error handshaking cluster connection",
     Signal::inbound_peer_tls,
     Scope::tls_error},
    {"certificate with a commonname of server|authorizeserverconn failed|"
     "unauthorized raft connection",
     Signal::inbound_peer_tls},
    {"rejected connection on client|tls handshake error|authentication handshake failed|"
     "failed to complete security handshake",
     Signal::inbound_client_tls,
     Scope::tls_error},
    {"rejected connection|failed to read byte|failed to read first rpc byte|"
     "failed tls handshake",
     Signal::inbound_tls,
     Scope::tls_error},
    {"non-tls connection attempted", Signal::inbound_tls},
    {"rejected connection|tls handshake error & eof|connection reset|use of closed",
     Signal::routine},

    // Why a request to a peer failed.
    {"remote error: |the remote side  & certificate|tls.crt",
     Signal::own_certificate_rejected,
     Scope::peer_error},
    {"certificate has expired", Signal::peer_certificate_expired, Scope::peer_error},
    {"x509: |its certificate ", Signal::peer_certificate_invalid, Scope::peer_error},
    {"does not look like a tls|http response to https client|http request to an https server|"
     "does not use tls|malformed http response",
     Signal::peer_tls_mismatch,
     Scope::peer_error},
    {"no such host|: lookup |host not found", Signal::unresolved_name, Scope::peer_error},
    {"context canceled|transport shutdown|use of closed network|failed to find local node|"
     "stream-writer-type| writer)",
     Signal::routine,
     Scope::peer_error},
    {"connection refused|actively refused", Signal::peer_refused, Scope::peer_error},
    {"no route to host|network is unreachable|host is down",
     Signal::peer_no_route,
     Scope::peer_error},
    {"dial tcp & i/o timeout|timed out", Signal::peer_no_route, Scope::peer_error},
    {"read tcp & i/o timeout & stream", Signal::peer_silent, Scope::peer_error},
    {":eof| eof|(eof|connection reset|broken pipe|end of file",
     Signal::peer_closed,
     Scope::peer_error},

    // Failed requests to peers.
    {"prober detected unhealthy|health check for peer|failed to reach the peer|"
     "failed to get version|cannot get the version of member",
     Signal::peer_failed},
    {"lost tcp streaming|lost the tcp streaming|became inactive|sending buffer is full",
     Signal::peer_failed},
    {" on stream m| on pipeline & failed to ", Signal::peer_failed},
    {"get cluster response|failed to send database snapshot|failed to be sent out|"
     "failed hash kv request",
     Signal::peer_failed},
    {"failed to contact quorum|since quorum is not active|reason:quorum-lost", Signal::quorum_lost},
    {"failed to heartbeat to|failed to appendentries|failed to make requestvote|"
     "failed to pipeline|failed to start pipeline|failed to send snapshot to",
     Signal::peer_failed},
    {"failed to contact & raft", Signal::peer_failed},
    {"memberlist & failed to resolve|push/pull with|failed fallback|but other probes failed",
     Signal::peer_failed},
    {"has failed, no acks received|as failed, suspect timeout",
     Signal::peer_failed,
     Scope::any_level},
    {"no cluster leader|etcdserver: no leader|; no leader|no leader; writes|"
     "active cluster node not found",
     Signal::no_leader},
    {"error getting server health|rpc failed to server|error performing rpc to server|"
     "failed to confirm peer status|failed to join ",
     Signal::peer_failed},
    {"raft challenge|join attempt failed & is sealed|failed to retry join", Signal::routine},
    {"failed to get raft challenge|join attempt failed|error during forwarded rpc",
     Signal::peer_failed},
    {"connected but not responding", Signal::peer_unresponsive},
    {"cannot connect to peer|lost connection to peer|"
     "peer connection rejected",
     Signal::peer_failed},

    // The seal of Vault and OpenBao.
    {"security barrier not initialized|seal configuration missing",
     Signal::uninitialized,
     Scope::any_level},
    {"failed to unseal|error unsealing core|still sealed after|post-unseal setup failed|"
     "error parsing seal configuration|error configuring seal|seal type does not match",
     Signal::unseal_failed},
    {"initializing version history cache", Signal::sealed_start, Scope::any_level},
    {"marked as sealed|vault is sealed|openbao is sealed & core", Signal::sealed, Scope::any_level},
    {"vault is unsealed|post-unseal setup complete|entering standby mode|"
     "unsealed with stored key",
     Signal::unsealed,
     Scope::any_level},

    // Latency and clocks.
    {"slow fdatasync|sync duration of ", Signal::slow_fsync},
    {"slow disk writes|disk write is stalled|reason:disk-stalled", Signal::slow_fsync},
    {"failed to send out heartbeat on time", Signal::late_heartbeat},
    {"etcdserver: too many requests|receiving buffer is full|timed out enqueuing operation",
     Signal::overloaded},
    {"prober found high clock drift|clock difference against peer|peer clock is ahead",
     Signal::clock_drift},
    {"waiting for readindex response|waiting for read index response|out-of-date read index|"
     "timed out sending read state",
     Signal::request_timeout},
    {"etcdserver: request timed out|failed to publish local member|/health error|"
     "serving /health false",
     Signal::request_timeout},
    {"election timeout reached", Signal::no_leader},
    {"snapshot restore progress|snapshot network transfer progress|restored from snapshot|"
     "msg:applied snapshot|finished applying incoming snapshot|kvstore restored|node restored in ",
     Signal::slow_restore,
     Scope::any_level},
    {"starting restore from snapshot|msg:applying snapshot|applying snapshot at index|"
     "recovered v2 store from snapshot|initiating node restore",
     Signal::restore_started,
     Scope::any_level},

    // Exits.
    {"received signal; shutting down| signal, shutting down|shutdown triggered|"
     "gracefully shutting down|info: shutting down|msg:shutting down}",
     Signal::shutdown,
     Scope::any_level},
    {"caught & signal & terminated|interrupt", Signal::shutdown, Scope::any_level},
    {"status:15/term|status:0/success|status:143|: deactivated successfully|stopping ",
     Signal::shutdown,
     Scope::service_line},
    {"exited with code 0|exited with code 143 & etcd|consul|nomad|vault|bao|graftd",
     Signal::shutdown},
    {"exited with code 137 & etcd|consul|nomad|vault|bao|graftd", Signal::killed},
    {"exited with code  & etcd|consul|nomad|vault|bao|graftd", Signal::error_exit},
    {"code:exited, status:137", Signal::killed, Scope::service_line},
    {"code:exited|result 'exit-code'", Signal::error_exit, Scope::service_line},
    {"main process exited|failed with result", Signal::killed, Scope::service_line},
    {"observed a panic|panic serving|recovered from panic", Signal::uncataloged, Scope::any_level},
    {"invoked oom-killer|out of memory: kill", Signal::uncataloged},
    {"main process exited & /failure|/kill|code:dumped", Signal::uncataloged},
    {"panic:  & permission denied|not permitted|no such file|x509: |tls: ", Signal::fatal_error},
    {"panic: |fatal error: |[signal sig", Signal::crashed},
    {"error starting agent|error initializing storage|error initializing core|cannot run node|"
     "error initializing listener|error loading configuration|==> error loading|==> failed to load|"
     "==> failed to parse|flag provided but not defined|error verifying flags|"
     "failed to verify flags|failed to open store",
     Signal::fatal_error},

    // Starts, elections and membership.
    {"msg:starting local member|etcdserver: starting member ",
     Signal::empty_start,
     Scope::any_level},
    {"initial configuration & index:0 & []|servers:null", Signal::empty_start, Scope::any_level},
    {"starting an etcd server|etcd version: |restarting local member|initial configuration|"
     "started graftd",
     Signal::started,
     Scope::any_level},
    {"elected leader|published local member|new leader elected|entering leader state|"
     "following leader|successfully joined the raft",
     Signal::ready,
     Scope::any_level},
    {"entering candidate state & node at 10.|node at 172.|node at 192.",
     Signal::campaigning_on_network,
     Scope::any_level},
    {"closed tcp streaming connection|closed an existing tcp streaming",
     Signal::stream_replaced,
     Scope::any_level},
    {"is starting a new election|entering candidate state|reached, starting election",
     Signal::campaigning,
     Scope::any_level},
    {"became active|pipelining replication|connected to peer|peer is reachable again",
     Signal::peer_connected,
     Scope::any_level},
    {"added member|added peer|member added|command:addvoter|command:addnonvoter",
     Signal::peer_added,
     Scope::any_level},
    {"removed member|removed peer|member removed|command:removeserver",
     Signal::peer_removed,
     Scope::any_level},

    // Warnings of normal starts, shutdowns, elections and client disconnects.
    {"tcp streaming connection|failed to find remote peer|failed to find member|"
     "server is likely overloaded|avoid queries with large range",
     Signal::routine},
    {"not cryptographically signed|server on single port|is deprecated|recommended permission|"
     "recommended to use default name|missing term information",
     Signal::routine},
    {"server closed|use of closed network connection|server has stopped|"
     "stopped publish because|publish error: etcdserver: request cancel|"
     "server has been stopped|raft rpc layer closed|transport shutdown",
     Signal::routine},
    {"grpc stream & canceled|client disconnected|transport is closing", Signal::routine},
    {"sending older logs|failed to get previous log|clearing log suffix|"
     "no known peers, aborting|rejecting vote|rejecting pre-vote|has newer term",
     Signal::routine},
    {"listener is already started|no tls config found for alpn|stopping active operation|"
     "stepping down from active|node is not the leader|keys are pending",
     Signal::routine},
    {"bootstrap_expect|bootstrap : true|`api_addr` value specified|"
     "failed to re-join any previously",
     Signal::routine},

    // Errors that programs print without a level.
    {"permission denied|graftd node: ", Signal::uncataloged},
});

// Indexed by Signal.
constexpr auto known_problems = std::to_array<Problem>({
    {Signal::damaged_file,
     CauseCode::data_corrupt,
     Severity::critical,
     Culprit::writer,
     "A data file of {0} is damaged or missing."},
    {Signal::hash_mismatch,
     CauseCode::data_corrupt,
     Severity::critical,
     Culprit::cluster,
     "The members' data differs, according to {0}."},
    {Signal::log_regressed,
     CauseCode::data_lost,
     Severity::critical,
     Culprit::writer,
     "The data directory of {0} is empty or older than the cluster expects."},
    {Signal::empty_start,
     CauseCode::data_lost,
     Severity::warning,
     Culprit::writer,
     "{0} restarted with an empty data directory."},
    {Signal::foreign_cluster,
     CauseCode::cluster_id_mismatch,
     Severity::critical,
     Culprit::outlier,
     "The cluster ID of {0} differs from that of other members."},
    {Signal::foreign_peer,
     CauseCode::cluster_id_mismatch,
     Severity::critical,
     Culprit::peer,
     "The cluster ID of {0} differs from that of {1}."},
    {Signal::no_disk_space,
     CauseCode::disk_full,
     Severity::critical,
     Culprit::writer,
     "{0} could not write because a disk was full."},
    {Signal::low_disk_space,
     CauseCode::disk_full,
     Severity::critical,
     Culprit::writer,
     "The disk of {0} was almost full."},
    {Signal::remote_disk_full,
     CauseCode::disk_full,
     Severity::critical,
     Culprit::peer,
     "Requests from {1} to {0} failed because a server's disk was full."},
    {Signal::over_quota,
     CauseCode::quota_exceeded,
     Severity::critical,
     Culprit::cluster,
     "The database reached its quota, according to {0}."},
    {Signal::over_graftd_quota,
     CauseCode::quota_exceeded,
     Severity::critical,
     Culprit::cluster,
     "The store reached its quota, according to {0}."},
    {Signal::quota_recovered,
     CauseCode::quota_exceeded,
     Severity::warning,
     Culprit::cluster,
     "The database reached its quota, according to {0}. The alarm was cleared later."},
    {Signal::oom_kill,
     CauseCode::out_of_memory,
     Severity::critical,
     Culprit::writer,
     "The process of {0} was killed for lack of memory."},
    {Signal::allocation_failed,
     CauseCode::out_of_memory,
     Severity::critical,
     Culprit::writer,
     "{0} could not allocate memory."},
    {Signal::peer_certificate_expired,
     CauseCode::peer_certificate,
     Severity::critical,
     Culprit::peer,
     "{1} rejected the certificate of {0} as expired or not yet valid."},
    {Signal::peer_certificate_invalid,
     CauseCode::peer_certificate,
     Severity::critical,
     Culprit::peer,
     "{1} could not verify the certificate of {0}."},
    {Signal::own_certificate_rejected,
     CauseCode::peer_certificate,
     Severity::critical,
     Culprit::writer,
     "Peers rejected the certificate of {0}."},
    {Signal::peer_tls_mismatch,
     CauseCode::peer_certificate,
     Severity::critical,
     Culprit::peer,
     "{1} could not connect to {0} because only one side uses TLS."},
    {Signal::inbound_peer_tls,
     CauseCode::peer_certificate,
     Severity::critical,
     Culprit::cluster,
     "Peer connections to {0} failed the certificate check."},
    {Signal::inbound_client_tls,
     CauseCode::client_certificate,
     Severity::warning,
     Culprit::cluster,
     "Client connections to {0} failed the certificate check."},
    {Signal::inbound_tls,
     CauseCode::client_certificate,
     Severity::warning,
     Culprit::cluster,
     "Connections to {0} failed the certificate check. They likely came from clients, because the "
     "logs show no failing peer connection."},
    {Signal::self_removed,
     CauseCode::member_removed,
     Severity::warning,
     Culprit::writer,
     "{0} was removed from the cluster."},
    {Signal::removed_peer,
     CauseCode::member_removed,
     Severity::warning,
     Culprit::peer,
     "{1} rejected messages from {0}, which is not a member of the cluster."},
    {Signal::added_back,
     CauseCode::member_removed,
     Severity::warning,
     Culprit::peer,
     "{0} was not a member of the cluster for a time, and was added later."},
    {Signal::cannot_listen,
     CauseCode::wrong_address,
     Severity::critical,
     Culprit::writer,
     "{0} could not listen on a configured address."},
    {Signal::address_mismatch,
     CauseCode::wrong_address,
     Severity::critical,
     Culprit::writer,
     "The addresses configured on {0} do not match the cluster's member list."},
    {Signal::no_advertise_address,
     CauseCode::wrong_address,
     Severity::critical,
     Culprit::writer,
     "{0} could not choose an address to advertise."},
    {Signal::loopback_peer,
     CauseCode::wrong_address,
     Severity::critical,
     Culprit::writer,
     "The Raft configuration of {0} lists a peer at a loopback address, although its own address "
     "is not one."},
    {Signal::misdirected,
     CauseCode::wrong_address,
     Severity::warning,
     Culprit::cluster,
     "The members disagree about which member has which address, according to {0}."},
    {Signal::not_listening,
     CauseCode::wrong_address,
     Severity::critical,
     Culprit::peer,
     "{0} was running after a start, but its address refused connections from {1}. It likely "
     "listens on another address."},
    {Signal::unresolved_name,
     CauseCode::dns,
     Severity::critical,
     Culprit::peer,
     "{1} could not resolve the host name of {0}."},
    {Signal::unseal_failed,
     CauseCode::sealed,
     Severity::critical,
     Culprit::writer,
     "{0} could not be unsealed."},
    {Signal::sealed_start,
     CauseCode::sealed,
     Severity::critical,
     Culprit::writer,
     "{0} stayed sealed after it started."},
    {Signal::sealed,
     CauseCode::sealed,
     Severity::critical,
     Culprit::writer,
     "{0} was sealed, by an operator, an error or a shutdown."},
    {Signal::slow_fsync,
     CauseCode::slow_disk,
     Severity::warning,
     Culprit::writer,
     "The disk of {0} was slow to fsync."},
    {Signal::paused,
     CauseCode::process_paused,
     Severity::warning,
     Culprit::writer,
     "The process of {0} stalled and then continued without a restart."},
    {Signal::partitioned,
     CauseCode::network_partition,
     Severity::critical,
     Culprit::outlier,
     "Connections between {0} and other members failed while both sides were running."},
    {Signal::lossy_link,
     CauseCode::lossy_link,
     Severity::critical,
     Culprit::peer,
     "The link between {1} and {0} failed and recovered repeatedly while both were running."},
    {Signal::expensive_request,
     CauseCode::slow_requests,
     Severity::warning,
     Culprit::writer,
     "Requests with large results were slow on {0}."},
    {Signal::slow_request,
     CauseCode::slow_requests,
     Severity::warning,
     Culprit::writer,
     "Requests were slow on {0}."},
    {Signal::late_heartbeat,
     CauseCode::slow_requests,
     Severity::warning,
     Culprit::writer,
     "{0} sent heartbeats late. The logs do not show whether load, CPU or disk was the limit."},
    {Signal::overloaded,
     CauseCode::slow_requests,
     Severity::warning,
     Culprit::writer,
     "{0} received requests faster than it could process them."},
    {Signal::client_limit,
     CauseCode::expensive_client,
     Severity::warning,
     Culprit::writer,
     "{0} refused or disconnected a client that used too many resources."},
    {Signal::clock_drift,
     CauseCode::clock_skew,
     Severity::warning,
     Culprit::outlier,
     "The clock of {0} differed from that of another member."},
    {Signal::slow_restore,
     CauseCode::replication_lag,
     Severity::warning,
     Culprit::writer,
     "{0} took long to restore a snapshot."},
    {Signal::crashed,
     CauseCode::process_stopped,
     Severity::critical,
     Culprit::writer,
     "The process of {0} crashed."},
    {Signal::error_exit,
     CauseCode::process_stopped,
     Severity::critical,
     Culprit::writer,
     "The process of {0} exited with an error code."},
    {Signal::killed,
     CauseCode::process_stopped,
     Severity::critical,
     Culprit::writer,
     "The process of {0} ended without a clean shutdown."},
    {Signal::peer_unresponsive,
     CauseCode::peer_unreachable,
     Severity::warning,
     Culprit::peer,
     "{0} stopped responding to {1} while its connection stayed open."},
    {Signal::peer_refused,
     CauseCode::peer_unreachable,
     Severity::warning,
     Culprit::peer,
     "{1} could not reach {0}: connections were refused."},
    {Signal::peer_no_route,
     CauseCode::peer_unreachable,
     Severity::warning,
     Culprit::peer,
     "{1} could not reach {0}: connections timed out or had no route."},
    {Signal::peer_silent,
     CauseCode::peer_unreachable,
     Severity::warning,
     Culprit::peer,
     "{1} stopped receiving data from {0}."},
    {Signal::peer_closed,
     CauseCode::peer_unreachable,
     Severity::warning,
     Culprit::peer,
     "{1} lost the connection to {0}."},
    {Signal::peer_failed,
     CauseCode::peer_unreachable,
     Severity::warning,
     Culprit::peer,
     "{1} could not reach {0}."},
    {Signal::io_error,
     CauseCode::unknown,
     Severity::critical,
     Culprit::writer,
     "The file system of {0} returned I/O errors or was read-only."},
    {Signal::gossip_key_mismatch,
     CauseCode::unknown,
     Severity::critical,
     Culprit::writer,
     "{0} and another agent do not share a gossip encryption key."},
    {Signal::duplicate_name,
     CauseCode::unknown,
     Severity::critical,
     Culprit::writer,
     "A join failed because two nodes have the same name or ID, according to {0}."},
    {Signal::fatal_error,
     CauseCode::unknown,
     Severity::critical,
     Culprit::writer,
     "The process of {0} exited with a fatal error."},
    {Signal::out_of_descriptors,
     CauseCode::unknown,
     Severity::warning,
     Culprit::writer,
     "{0} was at or near its limit of open files."},
    {Signal::quorum_lost,
     CauseCode::unknown,
     Severity::warning,
     Culprit::cluster,
     "{0} lost contact with a quorum and stepped down as leader."},
    {Signal::no_leader,
     CauseCode::unknown,
     Severity::critical,
     Culprit::cluster,
     "{0} had no leader."},
    {Signal::request_timeout,
     CauseCode::unknown,
     Severity::warning,
     Culprit::cluster,
     "Requests timed out on {0}."},
    {Signal::uncataloged,
     CauseCode::unknown,
     Severity::warning,
     Culprit::writer,
     "{0} repeatedly logged errors that are not in the catalog."},
    {Signal::left_down,
     CauseCode::planned,
     Severity::warning,
     Culprit::peer,
     "{0} was shut down cleanly, and its log shows no later start."},
});

static_assert(known_problems.size() == static_cast<std::size_t>(Signal::started));
static_assert(std::ranges::is_sorted(known_problems, {}, &Problem::signal));

}  // namespace

std::span<const CatalogRow> catalog_rows() { return known_messages; }

const Problem* problem_of(Signal signal) {
  const auto index = static_cast<std::size_t>(signal);
  return index < known_problems.size() ? &known_problems[index] : nullptr;
}

namespace {

struct CauseGuidance {
  CauseCode cause = CauseCode::unknown;
  Guidance guidance;
};

constexpr auto known_guidance = std::to_array<CauseGuidance>({
    {CauseCode::data_corrupt,
     {"A member with damaged data cannot start, or returns wrong results.",
      "Check the disk. If a quorum is healthy, remove the damaged member, move its data directory "
      "aside and add it again. Otherwise restore a snapshot, and lose the writes since the "
      "backup."}},
    {CauseCode::data_lost,
     {"The member lacks entries that it acknowledged, so it cannot safely vote under its old "
      "identity.",
      "Check that the right volume is mounted and persistent. If the data is gone, remove the "
      "member, move its data directory aside and add it again."}},
    {CauseCode::cluster_id_mismatch,
     {"Members with different cluster IDs reject each other's messages.",
      "Compare the cluster IDs in all members' logs to confirm which member is in the minority. "
      "Remove it, move its data directory aside "
      "and add it to the existing cluster (etcd: --initial-cluster-state=existing)."}},
    {CauseCode::disk_full,
     {"A member that cannot store entries exits or falls behind.",
      "Free space or enlarge the volume (`df -h`, `df -i`). Do not delete Raft log files."}},
    {CauseCode::quota_exceeded,
     {"The cluster rejects writes that add data until the NOSPACE alarm is cleared.",
      "Compact if history fills the database, delete keys if live data does, or raise the quota. "
      "etcd also needs `etcdctl defrag`. Then run `etcdctl alarm disarm`."}},
    {CauseCode::out_of_memory,
     {"The member is down until it restarts, and the same load can stop it again.",
      "Raise the memory limit, and look for large range requests, many watches or a grown "
      "database."}},
    {CauseCode::peer_certificate,
     {"The affected members cannot replicate to each other or exchange votes.",
      "Check the certificate's dates, names and issuer (`openssl x509 -noout -text`), and that all "
      "members use TLS and trust the same CA."}},
    {CauseCode::client_certificate,
     {"The affected clients cannot connect.",
      "Find the client by its address in the log. Check the dates of both certificates, and that "
      "each side trusts the other's CA."}},
    {CauseCode::member_removed,
     {"A removed member cannot rejoin with its old data.",
      "If the removal was intended, stop the process. Otherwise move its data directory aside and "
      "add it again."}},
    {CauseCode::wrong_address,
     {"The member cannot start, or does not receive its peers' messages.",
      "Compare the listen and advertised addresses with the member list and the host's addresses, "
      "and check that no other process uses the port."}},
    {CauseCode::dns,
     {"The member cannot be reached by name. Writes fail if no quorum remains.",
      "Resolve the name on the reporting host (`getent hosts NAME`). In Docker and Kubernetes, "
      "also check that the container runs, because its name disappears when it stops."}},
    {CauseCode::sealed,
     {"A sealed server neither serves requests nor votes. Writes fail if no quorum remains.",
      "Run `vault operator unseal` or `bao operator unseal`. With auto-unseal, check that the "
      "server is initialized and can use the key service."}},
    {CauseCode::slow_disk,
     {"Writes wait for the disk, and delayed heartbeats can cause elections.",
      "Look for competing I/O or throttling (`iostat -x 1`), and give the data directory its own "
      "SSD."}},
    {CauseCode::process_paused,
     {"A paused member does not respond, and a paused leader is replaced.",
      "Check the host for CPU throttling, swapping, and snapshots or migrations of the virtual "
      "machine."}},
    {CauseCode::network_partition,
     {"A member that cannot reach a quorum cannot serve writes.",
      "Test the peer port in both directions, and check firewalls, network policies and routes."}},
    {CauseCode::lossy_link,
     {"The member keeps losing its leader, and requests to it time out.",
      "Test the link for packet loss and for a wrong MTU (`ping -M do -s 1472 HOST`)."}},
    {CauseCode::slow_requests,
     {"Other requests wait and may time out.",
      "Paginate or rate-limit large requests. If small requests are slow too, check the member's "
      "CPU and its fsync latency."}},
    {CauseCode::expensive_client,
     {"The requests of that client fail.",
      "Check that client for leaked connections or watches, and for large requests."}},
    {CauseCode::clock_skew,
     {"Raft is unaffected, but certificate checks and log timestamps can be wrong.",
      "Check time synchronization on all members (`chronyc tracking`, `timedatectl`)."}},
    {CauseCode::process_stopped,
     {"The member is down until it restarts.",
      "Read the member's last lines, including any stack trace on standard error."}},
    {CauseCode::peer_unreachable,
     {"The cluster tolerates fewer failures. Writes fail if no quorum remains.",
      "The unreachable member's own log and its host's journal for this period show whether it was "
      "running. If it was, test its peer port."}},
    {CauseCode::planned,
     {"The cluster tolerates fewer failures while the member is down.",
      "Start the member again, or remove it from the cluster."}},
});

struct SignalGuidance {
  Signal signal = Signal::uncataloged;
  Guidance guidance;
};

// For the signals that are more specific than their cause code.
constexpr auto specific_guidance = std::to_array<SignalGuidance>({
    {Signal::over_graftd_quota,
     {"The cluster rejects writes that add data until the NOSPACE alarm clears.",
      "Delete keys, or raise `-quota-bytes` on every member. The alarm then clears by itself."}},
    {Signal::quota_recovered,
     {"The cluster rejected writes that add data while the alarm was active.",
      "Check the database's growth and the compaction settings, so that the alarm does not "
      "return."}},
    {Signal::io_error,
     {"A member that cannot store entries exits or falls behind.",
      "Check the kernel's log (`journalctl -k`), the mount options and the device (`smartctl "
      "-a`)."}},
    {Signal::killed,
     {"The member is down until it restarts.",
      "Read the member's last lines before the exit, and the kernel's log (`journalctl -k`) for an "
      "OOM kill."}},
    {Signal::fatal_error,
     {"The member is down, and a restart is likely to fail in the same way.",
      "Correct what the error names, and start the member again."}},
    {Signal::added_back,
     {"The cluster tolerated fewer failures until the member had caught up.",
      "Keep its data. If nobody removed it, check why it was unreachable: autopilot removes failed "
      "servers."}},
    {Signal::slow_restore,
     {"The member serves no current data until the restore ends, and a restart begins it again.",
      "Allow that much time in startup probes and rolling restarts. Find out what makes the state "
      "large, and check the member's disk and memory."}},
    {Signal::gossip_key_mismatch,
     {"Agents with different keys cannot join each other.",
      "Compare the `encrypt` setting and the keyring files of both agents."}},
    {Signal::duplicate_name,
     {"The server stays outside the cluster.",
      "Give the server a unique name and ID. If it was reinstalled, remove its old member first."}},
    {Signal::out_of_descriptors,
     {"At the limit, the member cannot open connections or files.",
      "Raise the limit (`LimitNOFILE` in systemd), and look for clients that leak connections."}},
});

}  // namespace

Guidance guidance_for(const Problem& problem) {
  const auto specific =
      std::ranges::find(specific_guidance, problem.signal, &SignalGuidance::signal);
  if (specific != specific_guidance.end()) {
    return specific->guidance;
  }
  const auto found = std::ranges::find(known_guidance, problem.cause, &CauseGuidance::cause);
  if (found != known_guidance.end()) {
    return found->guidance;
  }
  return {"Requests may have failed.",
          "If no incident or other finding explains this, add the logs of all members and their "
          "hosts' journals, "
          "starting ten minutes earlier."};
}

}  // namespace graftd::viz::explain
