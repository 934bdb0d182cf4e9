#pragma once

#include "core/host_port.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace graftd::cli {

// What the operating system says of this process and its machine; zeros and empty texts where it
// says nothing.
std::string machine_boot_id();
std::string time_namespace();
std::string host_name();
std::int64_t resident_bytes();
// User and system time since the start.
Duration cpu_time();
std::uint64_t random_number();

// A file without a name that holds this, to be read from its beginning; -1 with errno.
int make_memfd(const std::string& text);

// Lets this process open more files than the 1024 that most systems begin with, as far as it may,
// and returns how many it can.
std::size_t raise_open_file_limit();

// 48 bits of milliseconds and 80 of chance in Crockford's base 32 (github.com/ulid/spec).
ClusterId make_cluster_id();

// The addresses of this machine that others can reach: those of IPv4, or of IPv6 where there are
// none. What peers are told when nobody said it is the first (the seed's GetLocalIP).
std::vector<std::string> reachable_addresses();

// The one of IPv4 from which this machine reaches `other`; nothing when none does.
std::optional<std::string> source_ipv4_address_for(const HostPort& destination);

// Where a server listens that is to be reached at all addresses: 0.0.0.0, or [::] on a machine that
// has only IPv6. It means nothing to others.
std::string wildcard_address();

// Whether an address in digits belongs to an interface of this machine, loopback included.
bool is_local_address(const std::string& address);

// The same for names, which are looked up and may take a while.
bool resolves_to_local_address(const HostPort& address);

// Whether only this machine reaches it: a loopback address or the name "localhost".
bool is_loopback_host(const std::string& host);

}  // namespace graftd::cli
