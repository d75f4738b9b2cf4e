/**
 * Judges the history of a group, with the machine itself as the model. The group's ledger proposes an order of the
 * commands. A single copy runs them in that order, and must give every answer that a client got. The search then has to
 * fit that order, and the queries, between the starts and ends of the calls.
 */
import { type HistoryEvent, type Operation, operationsOf } from '../../campaign/history.ts'
import { findNoOrder, type SequentialModel } from '../../campaign/linearizable.ts'
import { type DueCommand, Schedule } from '../schedule.ts'
import { findWrongTime } from './judge-time.ts'
import {
  acceptedRequests,
  type FinalLedger,
  hashState,
  type LedgerPosition,
  type LedgerReply,
  type NumberedCall,
  type ScheduledLine,
} from './ledger.ts'
import { type MachineRule, Mistake } from './mistake.ts'
import { type ContextInputs, isSameOutcome, ZERO_INPUTS } from './subject.ts'
import type { SubjectVersions, VersionedCall } from './versions.ts'

/** Most steps of the search. A run needs a few thousand. */
const SEARCH_STEPS_MAX = 1_000_000

const INTERNAL_BUG_HINT =
  'unless the message names a mistake of the machine, this is a fault of Putnext: report it, with the definition and the seed'

export const groupMistake = (rule: MachineRule, text: string): Mistake =>
  new Mistake(rule, text, { hint: INTERNAL_BUG_HINT })

const callOf = ({ argument }: Operation): NumberedCall => argument as NumberedCall
const replyOf = ({ result }: Operation): LedgerReply | undefined => result?.value as LedgerReply | undefined

const isCommand = ({ f }: Operation): boolean => f !== 'ask'

/** What a run leaves for the judge. */
export interface GroupHistory {
  /** Its times are in µs since the start. */
  readonly history: readonly HistoryEvent[]
  readonly finalLedger: FinalLedger
  /** Whether at most one member ever had a wrong clock. */
  readonly areClocksRight: boolean
}

/** @throws Mistake */
export function judgeGroup(
  versions: SubjectVersions,
  { history, finalLedger, areClocksRight }: GroupHistory,
  stepsMax = SEARCH_STEPS_MAX,
): void {
  const operations = operationsOf(history)
  const commands = commandsInOrder(versions, history, operations, finalLedger)
  const queries = operations.filter(one => !isCommand(one) && one.result !== undefined)
  findOrder(versions, commands, queries, stepsMax)
  replay(versions, commands, queries, finalLedger)
  const eventTimeMs = (event: number): number => (history[event]?.time ?? Number.POSITIVE_INFINITY) / 1_000
  const timed = commands.map((operation, at) => ({
    operation,
    nowMs: finalLedger.ledger[at]!.nowMs,
    startMs: eventTimeMs(operation.start),
    endMs: eventTimeMs(operation.end),
  }))
  const wrong = findWrongTime(timed, areClocksRight)
  if (wrong !== null)
    throw groupMistake('order', `the time ${wrong.fault} at ${versions.formatCall(callOf(wrong.operation))}`)
}

/** @returns the operation of each line of the ledger */
function commandsInOrder(
  versions: SubjectVersions,
  history: readonly HistoryEvent[],
  operations: readonly Operation[],
  { ledger }: FinalLedger,
): Operation[] {
  const open = new Map(operations.filter(isCommand).map(one => [callOf(one).id, one]))
  const commands = ledger.map(({ id }) => {
    const operation = open.get(id)
    if (open.delete(id)) return operation!
    const call = history.map(({ value }) => value as NumberedCall).find(one => one.id === id)!
    const isDoubled = ledger.filter(line => line.id === id).length > 1
    const fault = isDoubled
      ? 'was called once, and ran twice'
      : 'ran, though its caller was told that it had not'
    throw groupMistake('once', `${versions.formatCall(call)} ${fault}`)
  })
  const lost = [...open.values()].find(({ result }) => result !== undefined)
  if (lost !== undefined)
    throw groupMistake('once', `${versions.formatCall(callOf(lost))} was answered, and then lost`)
  return commands
}

/** Each state of the model is a number of commands that have run. */
function findOrder(
  versions: SubjectVersions,
  commands: readonly Operation[],
  queries: readonly Operation[],
  stepsMax: number,
): void {
  let steps = 0
  const model: SequentialModel<number> = {
    start: 0,
    name: String,
    step(position, operation) {
      if (++steps > stepsMax)
        throw groupMistake(
          'order',
          `could not decide in ${stepsMax} steps whether the history is linearizable`,
        )
      if ((replyOf(operation)?.position ?? position) !== position) return undefined
      if (!isCommand(operation)) return position
      return commands[position] === operation ? position + 1 : undefined
    },
  }
  const all = [...commands, ...queries].sort((a, b) => a.start - b.start)
  const found = findNoOrder(all, model)
  if (found === null) return
  const position = found.order.filter(isCommand).length
  const stuck = found.next.reduce((a, b) => (b.end < a.end ? b : a))
  throw groupMistake(
    'order',
    `the history is not linearizable: ${versions.formatCall(callOf(stuck))} saw the state after ${replyOf(stuck)?.position} commands, but the calls around it allow only the state after ${position}`,
  )
}

function replay(
  versions: SubjectVersions,
  commands: readonly Operation[],
  queries: readonly Operation[],
  { ledger, scheduled, migratedAt, digest }: FinalLedger,
): void {
  let own = versions.initial()
  const schedule = new Schedule()
  const hint = 'look for state outside the state, or for something that a snapshot leaves out'
  const perform = (call: VersionedCall, inputs: ContextInputs, reply?: LedgerReply): void => {
    const { outcome: due, scheduled: requests } = versions.perform(own, call, inputs)
    schedule.addAll(inputs.nowMs, acceptedRequests(requests, schedule.lastNumber))
    if (reply === undefined || isSameOutcome(due, reply.outcome)) return
    const subject = versions.subjectFor(call)
    throw subject.mistake(
      'order',
      call.name,
      `in the group, ${subject.formatCall(call)} ${subject.formatOutcome(reply.outcome)}; on a single copy, after the same commands, it ${subject.formatOutcome(due)}`,
      hint,
    )
  }
  let [position, scheduledCount, nowMs, isMigrated] = [0, 0, 0, false]
  const isAtPosition = (ledgerPosition: LedgerPosition | null): boolean =>
    ledgerPosition?.position === position && ledgerPosition.scheduledCount === scheduledCount
  for (;;) {
    for (const query of queries) {
      const reply = replyOf(query)!
      if (isAtPosition(reply) && reply.isMigrated === isMigrated) perform(callOf(query), ZERO_INPUTS, reply)
    }
    if (!isMigrated && isAtPosition(migratedAt)) {
      own = versions.migrate(own)
      isMigrated = true
      continue
    }
    const fired = scheduled[scheduledCount]?.position === position ? scheduled[scheduledCount++] : undefined
    const line = fired ?? ledger[position]
    if (line === undefined) break
    const call = fired
      ? { ...dueCommand(schedule, fired), version: own.version }
      : callOf(commands[position]!)
    if (line.nowMs < nowMs) throw groupMistake('order', `the time goes back at ${versions.formatCall(call)}`)
    // Those that are due run first. A run has fewer than one entry takes.
    if (!fired && schedule.dueMs < line.nowMs)
      throw groupMistake(
        'once',
        `a scheduled command was due before ${versions.formatCall(call)}, and did not run`,
      )
    perform(call, line, fired ? undefined : replyOf(commands[position++]!))
    nowMs = line.nowMs
  }
  if (hashState(versions.subjectFor(own), own.state) !== digest)
    throw new Mistake(
      'order',
      'the group ends in another state than a single copy that runs the same commands',
      { hint },
    )
}

/** @throws Mistake unless the line is that of the first command in the schedule, and its time has come */
function dueCommand(schedule: Schedule, { number, nowMs }: ScheduledLine): DueCommand {
  const [due] = schedule.due(nowMs)
  if (due?.number === number) return due
  const expectedText = due ? `in place of ${due.name}` : 'when none was due'
  throw groupMistake('once', `a scheduled command ran twice, early or out of order, ${expectedText}`)
}
