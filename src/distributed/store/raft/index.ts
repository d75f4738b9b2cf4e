/// <reference types="node" preserve="true" />
export { Raft } from './core.ts'
export type {
  MembersAt,
  MembersChange,
  RaftLog,
  RaftOptions,
  RaftOutput,
  RaftSettings,
  ReadPoint,
  Role,
} from './core-types.ts'
export { isCommand, readMembers, writeMembers } from './members.ts'
export type { Entry, Member, Members, RaftMessage } from './raft-types.ts'
