#pragma once

#include "net/etcdclient/client.hpp"
#include "net/http/message.hpp"

#include <boost/json/object.hpp>

// The requests of the web UI that vizor answers itself, with the code that `graftd client` uses.
// They arrive through POST /api/store (store_proxy.hpp). Bytes in a request body are in base64.
// These functions block.

namespace graftd::viz::server {

// Answers POST /vizor/describe, {"key","value","before"}, with the fields of a
// values::Description. "before" is optional.
http::Response describe_value(const http::Request& request);

// Answers GET /vizor/findings with {"findings":[...]}: the current findings that contain names
// which only administrators see. `statuses` is {"NAME":STATUS}, as the viewer may read them.
http::Response list_named_findings(const boost::json::object& statuses);

// Answers POST /vizor/revert, {"operand","exact","namespace","deleted","leased","destructive",
// "revision"}, with a preview, whose "rows" list every key: first the deletions, and then the
// changes. If the request also has the "present_revision" of a preview, it writes that plan.
http::Response revert_keys(const http::Request& request, etcdclient::Options cluster);

}  // namespace graftd::viz::server
