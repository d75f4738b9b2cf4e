/** How the messages and events of replication speak of a state machine. */
import { type GroupWords, groupWordsOf } from '../store/protocol/group-words.ts'
import type { StateWords } from '../store/replication/replicated-state.ts'

export const machineWords = (name: string) =>
  ({
    noun: 'state machine',
    eventPrefix: 'machine',
    name,
    configKey: `services.stateMachines.${name}`,
  }) satisfies StateWords

export const machineGroupWords = (name: string): GroupWords => groupWordsOf(machineWords(name))
