/** How the messages and events of replication speak of a state machine. */
import { type GroupWording, namedGroupWording } from '../store/protocol/group-wording.ts'
import type { StateWording } from '../store/replication/replicated-state.ts'

export const machineWording = (name: string) =>
  ({
    noun: 'state machine',
    eventPrefix: 'machine',
    name,
    configKey: `services.stateMachines.${name}`,
  }) satisfies StateWording

export const machineGroupWording = (name: string): GroupWording => namedGroupWording(machineWording(name))
