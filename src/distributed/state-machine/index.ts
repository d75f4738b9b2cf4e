/// <reference types="node" preserve="true" />
/**
 * `putnext/state-machine` replicates a state machine of your own on several nodes, and calls it through a typed client.
 * See docs/distributed/state-machine.md.
 */

export type { ReplicaGroup, ReplicaGroupOptions, ReplicaInfo } from '../store/client/replica-group.ts'
export {
  loadStateMachine,
  rescueStateMachine,
  type StateMachineLoadOptions,
  type StateMachineSaveOptions,
  saveStateMachine,
} from './backup/program.ts'
export type { StateMachineRescue } from './backup/survivor.ts'
export {
  connectStateMachine,
  type StateMachineCallOptions,
  type StateMachineClient,
  type StateMachineConnectOptions,
} from './client/connect.ts'
export { connectStateMachineGroup } from './client/group.ts'
export {
  defineStateMachine,
  type StateMachine,
  type StateMachineChange,
  type StateMachineCodec,
  type StateMachineContext,
  type StateMachineDefinition,
  type StateMachineSnapshot,
} from './definition.ts'
export {
  type StateMachineMember,
  type StateMachineMemberOptions,
  type StateMachineStatus,
  startStateMachine,
} from './member/start.ts'
export { Table } from './table/table.ts'
