#include "core/kv/transaction.hpp"

#include "core/kv/leases.hpp"
#include "core/overloaded.hpp"

namespace graftd {

namespace {

enum class OperationKind : std::uint8_t {
  put = 1,
  erase = 2,
  read = 3,
  put_tied = 4,  // to a lease
  grant = 5,
  end = 6,
  change = 7,
  inner = 8,
};

KeyTransaction read_transaction_body(ByteReader& in, int deep);

template <class Choice>
Choice read_choice(ByteReader& in, Choice last) {
  const std::uint8_t number = in.byte();
  if (number > static_cast<std::uint8_t>(last)) {
    in.fail();
  }
  return static_cast<Choice>(number);
}

void write_comparison(ByteWriter& out, const Comparison& it) {
  write_range(out, it.keys);
  out.byte(static_cast<std::uint8_t>(it.field));
  out.byte(static_cast<std::uint8_t>(it.relation));
  if (it.field == KeyField::value) {
    out.text(it.value);
  } else {
    out.number(it.number);
  }
}

Comparison read_comparison(ByteReader& in) {
  Comparison it;
  it.keys = read_range(in);
  it.field = read_choice(in, KeyField::lease);
  it.relation = read_choice(in, Relation::less);
  if (it.field == KeyField::value) {
    it.value = in.text();
  } else {
    it.number = in.number();
  }
  return it;
}

void write_operation(ByteWriter& out, const Operation& operation) {
  const auto put_kind = [&](OperationKind kind) { out.byte(static_cast<std::uint8_t>(kind)); };
  std::visit(overloaded{
                 [&](const KeyValue& it) {
                   const bool is_tied = it.lease != LeaseId{};
                   put_kind(is_tied ? OperationKind::put_tied : OperationKind::put);
                   out.text(it.key);
                   out.text(it.value);
                   if (is_tied) {
                     out.number(it.lease.value);
                   }
                 },
                 [&](const GrantLease& it) {
                   put_kind(OperationKind::grant);
                   out.number(it.id.value);
                   out.signed_number(it.time.count());
                 },
                 [&](const EndLease& it) {
                   put_kind(OperationKind::end);
                   out.number(it.id.value);
                   out.number(it.as_of.value);
                 },
                 [&](const EraseKeys& it) {
                   put_kind(OperationKind::erase);
                   write_range(out, it.keys);
                   out.number(it.keys_max);
                 },
                 [&](const ReadKeys& it) {
                   put_kind(OperationKind::read);
                   write_read(out, it);
                 },
                 [&](const ChangeKey& it) {
                   put_kind(OperationKind::change);
                   out.text(it.key);
                   out.boolean(it.value.has_value());
                   if (it.value) {
                     out.text(*it.value);
                   }
                   out.boolean(it.lease.has_value());
                   if (it.lease) {
                     out.number(it.lease->value);
                   }
                 },
                 [&](const InnerTransaction& it) {
                   put_kind(OperationKind::inner);
                   write_transaction_body(out, it.one.front());
                 },
             },
             operation);
}

ChangeKey read_change(ByteReader& in) {
  ChangeKey change{.key = std::string(in.text()), .value = {}, .lease = {}};
  if (in.boolean()) {
    change.value = in.text();
  }
  if (in.boolean()) {
    change.lease = {in.number()};
  }
  return change;
}

Operation read_operation(ByteReader& in, int deep) {
  const auto kind = static_cast<OperationKind>(in.byte());
  switch (kind) {
    case OperationKind::put:
    case OperationKind::put_tied: {
      KeyValue put;
      put.key = in.text();
      put.value = in.text();
      put.lease = {kind == OperationKind::put_tied ? in.number() : 0};
      return put;
    }
    case OperationKind::grant: {
      GrantLease grant{.id = {in.number()}};
      grant.time = read_lease_time(in);
      if (grant.time <= Duration::zero()) {
        in.fail();
      }
      return grant;
    }
    case OperationKind::end:
      return EndLease{.id = {in.number()}, .as_of = {in.number()}};
    case OperationKind::erase: {
      EraseKeys erase{.keys = read_range(in)};
      erase.keys_max = in.number();
      return erase;
    }
    case OperationKind::read:
      return read_read(in);
    case OperationKind::change:
      return read_change(in);
    case OperationKind::inner:
      if (deep >= transactions_deep_max) {
        break;
      }
      return InnerTransaction{{read_transaction_body(in, deep + 1)}};
  }
  in.fail();
  return EraseKeys{};
}

void write_operations(ByteWriter& out, const std::vector<Operation>& operations) {
  out.number(operations.size());
  for (const Operation& operation : operations) {
    write_operation(out, operation);
  }
}

std::vector<Operation> read_operations(ByteReader& in, int deep) {
  std::vector<Operation> operations(in.count(2));
  for (Operation& operation : operations) {
    operation = read_operation(in, deep);
  }
  return operations;
}

KeyTransaction read_transaction_body(ByteReader& in, int deep) {
  KeyTransaction transaction;
  transaction.comparisons.resize(in.count(5));
  for (Comparison& comparison : transaction.comparisons) {
    comparison = read_comparison(in);
  }
  transaction.then = read_operations(in, deep);
  transaction.otherwise = read_operations(in, deep);
  return transaction;
}

void write_results(ByteWriter& out, const Decision& decision) {
  out.boolean(decision.held);
  out.number(decision.results.size());
  for (const OperationResult& result : decision.results) {
    out.byte(static_cast<std::uint8_t>(result.index()));
    if (const auto* erased = std::get_if<KeysErased>(&result)) {
      out.number(erased->keys);
    } else if (const auto* listing = std::get_if<Listing>(&result)) {
      write_listing(out, *listing);
    } else if (const auto* granted = std::get_if<LeaseGranted>(&result)) {
      out.number(granted->id.value);
      out.signed_number(granted->time.count());
    } else if (const auto* inner = std::get_if<InnerDecision>(&result)) {
      write_results(out, inner->one.front());
    }
  }
}

Decision read_results(ByteReader& in, int deep) {
  Decision decision;
  decision.held = in.boolean();
  decision.results.resize(in.count(1));
  for (OperationResult& result : decision.results) {
    const std::uint8_t kind = in.byte();
    if (kind == 1) {
      result = KeysErased{in.number()};
    } else if (kind == 2) {
      result = read_listing(in);
    } else if (kind == 3) {
      LeaseGranted granted{.id = {in.number()}, .time = {}};
      granted.time = Duration(in.signed_number());
      result = granted;
    } else if (kind == 4 && deep < transactions_deep_max) {
      result = InnerDecision{{read_results(in, deep + 1)}};
    } else if (kind != 0) {
      in.fail();
    }
  }
  return decision;
}

}  // namespace

void write_read(ByteWriter& out, const ReadKeys& read) {
  write_range(out, read.keys);
  out.number(read.keys_max);
  out.number(read.at.value);
  out.byte(static_cast<std::uint8_t>(read.extent));
}

ReadKeys read_read(ByteReader& in) {
  ReadKeys read{.keys = read_range(in)};
  read.keys_max = in.number();
  read.at = {in.number()};
  read.extent = read_choice(in, Extent::count);
  return read;
}

void write_cell(ByteWriter& out, const Cell& cell) {
  out.text(cell.key);
  out.text(cell.versioned.value);
  out.number(cell.versioned.revision.value);
  write_counts(out, cell.versioned.counts);
}

Cell read_cell(ByteReader& in) {
  Cell cell;
  cell.key = in.text();
  cell.versioned.value = in.text();
  cell.versioned.revision = {in.number()};
  cell.versioned.counts = read_counts(in);
  return cell;
}

void write_listing(ByteWriter& out, const Listing& listing) {
  out.boolean(listing.more);
  out.number(listing.count);
  out.number(listing.cells.size());
  for (const Cell& cell : listing.cells) {
    write_cell(out, cell);
  }
}

Listing read_listing(ByteReader& in) {
  Listing listing;
  listing.more = in.boolean();
  listing.count = in.number();
  listing.cells.resize(in.count(6));
  for (Cell& cell : listing.cells) {
    cell = read_cell(in);
  }
  return listing;
}

void write_decision(ByteWriter& out, const Decision& decision) { write_results(out, decision); }

Decision read_decision(ByteReader& in) { return read_results(in, 0); }

const std::string* key_put_by(const Operation& operation) {
  const auto* pair = std::get_if<KeyValue>(&operation);
  const auto* change = std::get_if<ChangeKey>(&operation);
  return pair != nullptr ? &pair->key : change != nullptr ? &change->key : nullptr;
}

KeyRange only(std::string_view key) {
  std::string next(key);
  next += '\0';
  return {std::string(key), std::move(next)};
}

KeyRange beginning_with(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') {
    end.pop_back();
  }
  if (end.empty()) {
    return {std::string(prefix), std::nullopt};
  }
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return {std::string(prefix), std::move(end)};
}

void write_range(ByteWriter& out, const KeyRange& range) {
  out.text(range.from);
  out.boolean(range.to.has_value());
  if (range.to) {
    out.text(*range.to);
  }
}

KeyRange read_range(ByteReader& in) {
  KeyRange range;
  range.from = in.text();
  if (in.boolean()) {
    range.to = in.text();
  }
  return range;
}

void write_transaction_body(ByteWriter& out, const KeyTransaction& transaction) {
  out.number(transaction.comparisons.size());
  for (const Comparison& comparison : transaction.comparisons) {
    write_comparison(out, comparison);
  }
  write_operations(out, transaction.then);
  write_operations(out, transaction.otherwise);
}

void write_transaction(ByteWriter& out, const KeyTransaction& transaction) {
  write_transaction_body(out, transaction);
  out.number(transaction.new_lease_id.value);
}

KeyTransaction read_transaction(ByteReader& in) {
  KeyTransaction transaction = read_transaction_body(in, 0);
  transaction.new_lease_id = {in.number()};
  return transaction;
}

std::uint8_t flags_of(const FirstDecision& first) {
  return static_cast<std::uint8_t>((first.held ? 1U : 0U) | (first.changed ? 2U : 0U) |
                                   static_cast<unsigned>(first.flaw) << 2U);
}

bool take_flags(std::uint8_t flags, FirstDecision& first) {
  first.held = (flags & 1U) != 0;
  first.changed = (flags & 2U) != 0;
  first.flaw = static_cast<Flaw>(flags >> 2U);
  return first.flaw <= Flaw::forbidden;
}

}  // namespace graftd
