#pragma once

#include <string_view>

namespace graftd::net {

// The etcd version whose API a node implements. kubeadm, kube-apiserver and client libraries choose
// features by it, and accept only numbers separated by dots.
constexpr std::string_view etcd_server_version = "3.6.0";
constexpr std::string_view etcd_cluster_version = "3.6.0";

}  // namespace graftd::net
