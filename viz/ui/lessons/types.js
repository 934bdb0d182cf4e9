// The result of replaying a script, as viz/raft/lessons/replay.cpp writes it. Times are in µs.

/**
 * @typedef {object} Step A block of the script; see viz/raft/lessons/outline.hpp.
 * @property {number} last_line
 * @property {string} text
 * @property {string} note
 * @property {string} question It is shown before the step, which answers it.
 * @property {Answer[]} answers
 * @property {number[]} [deliveries] If it only delivers messages, the digest of each one's content.
 * @property {number} [outcome] With `deliveries`, a digest of the state after the step.
 */

/** @typedef {{text: string, is_right: boolean}} Answer */

/**
 * @typedef {object} Exercise See viz/raft/lessons/outline.hpp.
 * @property {string[]} goal
 * @property {string} hint
 * @property {Answer[]} reasons
 * @property {Answer} [chosen_reason]
 */

/**
 * @typedef {object} Entry
 * @property {number} term
 * @property {string} content
 * @property {string} details
 * @property {string} [change] What a configuration does, such as "add S4".
 */

/**
 * @typedef {object} Server A server that is down has only what is on its disk.
 * @property {string} name
 * @property {string} role A role of Raft, "learner", "no member" or "down".
 * @property {number} term
 * @property {string} vote
 * @property {number} snapshot The last index in its snapshot.
 * @property {number} base The index before that of its first entry.
 * @property {Entry[]} entries
 * @property {boolean} is_removed Its removal is committed, whether or not it knows that.
 * @property {number} [commit]
 * @property {string} [leader]
 * @property {number} [votes] The number of votes or pre-votes that it has been granted.
 * @property {number} [quorum]
 * @property {number} [timer_us] The length of its election timeout.
 * @property {number} [timer_elapsed_us]
 * @property {Record<string, {match: number, next: number}>} [progress] Empty unless it leads.
 * @property {string[]} [store] The first keys of its state machine, as "key=value".
 */

/**
 * @typedef {object} Message A message in flight; see viz/raft/lessons/wording.hpp.
 * @property {string} name
 * @property {string} from
 * @property {string} to
 * @property {string} kind
 * @property {string} title
 * @property {string} label
 * @property {string} summary
 * @property {[string, string][]} fields
 * @property {number} digest It is the same for messages with the same ends and content.
 * @property {number} age_us
 * @property {boolean} [is_positive]
 */

/**
 * @typedef {object} Call See ClientLog in viz/raft/lessons/observers.hpp.
 * @property {string} request
 * @property {string} node
 * @property {string} result
 * @property {string} reason
 * @property {boolean} is_stale
 * @property {boolean} [is_lost] True if the write got "OK", and its entry is lost.
 */

/**
 * @typedef {object} Rule A rule of Raft that `without` can remove.
 * @property {string} name The argument of `without`.
 * @property {string} title It follows the words "Raft without".
 * @property {string} paper A quotation.
 * @property {string} source The section of the paper.
 * @property {string} ours
 */

/**
 * @typedef {object} Damage The latest harm that a missing rule has done.
 * @property {string} text
 * @property {string[]} servers Both leaders of a term, the server that has answered a stale read,
 *   or the leader that lacks `entries`.
 * @property {{index: number, term: number, content: string}[]} entries They were committed.
 */

/** @typedef {{title: string, verdict: string, violation: string}} Check */

/**
 * @typedef {object} State The cluster after a round.
 * @property {number} time_us
 * @property {Server[]} servers
 * @property {Message[]} messages Oldest first.
 * @property {[string, string][]} cuts
 * @property {Call[]} calls
 * @property {string[]} sentences What has happened in the round.
 * @property {Damage} [damage]
 * @property {boolean} is_goal_met True if an exercise's goal has held at any time so far.
 */

/**
 * @typedef {object} Story What a replay has beside the state after its last round.
 * @property {string} title
 * @property {string} source
 * @property {Step[]} steps
 * @property {Exercise} [exercise]
 * @property {string[]} commands The syntax of each command of the language.
 * @property {{usage: string, text: string}[]} help What each of `commands` does.
 * @property {Rule} [missing_rule]
 * @property {number} latency_us The time that a message takes during Play.
 * @property {State[]} earlier_states The state before each round of the last step. There are none
 *   for a setup, or if a state is too large.
 * @property {Record<string, any>[]} diagram See viz/raft/lessons/observers.hpp.
 * @property {Check[]} checks
 * @property {Check} [broken] The most telling of the checks that are violated.
 */

/** @typedef {State & Story} Replay */

export {};
