/// <reference types="node" preserve="true" />
/**
 * `putnext/raft` has the state machine of one Raft member. It uses no clock, disk or network: you pass events in, and
 * it returns the messages to send. Most programs need a whole replicated state machine instead, with its journal,
 * network and snapshots: see docs/distributed/state-machine.md. For recovery after a loss of data, see
 * docs/distributed/cluster.md#a-member-with-damaged-files.
 */

export { Raft } from './core.ts'
export type {
  MembersAt,
  MembersChange,
  RaftOptions,
  RaftOutput,
  RaftProposal,
  RaftSettings,
  ReadPoint,
  Role,
} from './core-types.ts'
export { isCommand, readMembers, writeMembers } from './members.ts'
export type { Entry, Member, Members, RaftMessage } from './raft-types.ts'
export type { RaftLog } from './recent-log.ts'
