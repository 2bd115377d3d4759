// Runs scripts: conversations between Raft peers as text, with commands and their output.
//
// A script is a list of blocks. A block is one or more commands, a line "----" and the output of
// the commands, up to an empty line. "#" begins a comment. RunScript() returns the script with the
// actual output, so a golden script equals its own run.
//
//   cluster voters=1,2,3        creates a group. Also learners=, newcomers=, and the options
//                               pre-vote=off, check-quorum=off, lease=on, slow-disks=on,
//                               uncommitted=BYTES, inflight=MESSAGES, message-bytes=BYTES,
//                               applying=BYTES
//   campaign 1                  starts an election
//   elect 1                     starts an election, then settles
//   tick 1 20                   advances the clock of a peer, or of all with "tick all 20"
//   propose 1 x y [term=2]      proposes entries, evaluated in the current term by default
//   change 1 add=4 learner=3 remove=1 [joint|explicit|leave]
//                               proposes a configuration change
//   transfer 1 2                transfers leadership from 1 to 2
//   read 1 7                    requests a read index with context 7
//   deliver [TYPE] [FROM>TO]    delivers the matching messages in flight, and prints them
//   drop [TYPE] [FROM>TO]       loses the matching messages in flight
//   repeat [TYPE] [FROM>TO]     delivers the matching messages, but keeps them in flight
//   settle [trace]              delivers messages and completes writes until nothing is left;
//                               prints the messages only with trace
//   sync 1                      completes the oldest pending write of a peer
//   crash 1 [2]                 stops a peer; the first 2 of its pending writes are durable
//   restart 1                   restarts a peer from its disk
//   cut 1>2 2>1                 drops all messages on these links until "heal"
//   compact 1 5                 compacts the log of a peer up to index 5 and makes a snapshot
//   snapshot 1 2 failed         reports to 1 the outcome of its snapshot to 2: failed or delivered
//   unreachable 1 2             reports to 1 that its messages to 2 were lost
//   lost 2 1                    reports to 2 that its connection from 1 has closed
//   state [1 2]                 prints the state of peers
//   progress 1                  prints the leader's view of the other peers
//
// Thread-safety: none.
#pragma once

#include <string>
#include <string_view>

namespace nokv::raft::testing {

std::string RunScript(std::string_view text);

}  // namespace nokv::raft::testing
