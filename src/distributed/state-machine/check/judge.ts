/**
 * Judges the history of a group, with the machine itself as the model. The group's ledger proposes an order of the
 * commands. A single copy runs them in that order, and must give every answer that a client got. The search then has to
 * fit that order, and the queries, between the starts and ends of the calls.
 */
import { type HistoryEvent, type Operation, operationsOf } from '../../../lab/sim/checkers/history.ts'
import { findNoOrder, type SequentialModel } from '../../../lab/sim/checkers/linearizable.ts'
import { DUE_PER_ENTRY_MAX } from '../limits.ts'
import { type DueCommand, Schedule } from '../schedule.ts'
import { type Closing, digestOf, type LedgerAnswer, type NumberedCall, type ScheduledLine } from './ledger.ts'
import { type MachineRule, Mistake } from './mistake.ts'
import { type CommandMoment, isSameOutcome, NO_MOMENT, type Subject } from './subject.ts'

/** Most steps of the search. A run needs a few thousand. */
const SEARCH_STEPS_MAX = 1_000_000

const OUR_FAULT =
  'unless the message names a mistake of the machine, this is a fault of Putnext: report it, with the definition and the seed'

export const groupMistake = (rule: MachineRule, text: string): Mistake =>
  new Mistake(rule, text, { hint: OUR_FAULT })

const callOf = ({ argument }: Operation): NumberedCall => argument as NumberedCall
const answerOf = ({ result }: Operation): LedgerAnswer | undefined =>
  result?.value as LedgerAnswer | undefined

/** @throws Mistake */
export function judgeGroup(
  subject: Subject,
  history: readonly HistoryEvent[],
  closing: Closing,
  stepsMax = SEARCH_STEPS_MAX,
): void {
  const operations = operationsOf(history)
  const commands = commandsInOrder(subject, history, operations, closing)
  const queries = operations.filter(({ f, result }) => !subject.isCommand(f) && result !== undefined)
  findOrder(subject, commands, queries, stepsMax)
  replay(subject, commands, queries, closing)
}

/** @returns the operation of each line of the ledger */
function commandsInOrder(
  subject: Subject,
  history: readonly HistoryEvent[],
  operations: readonly Operation[],
  { ledger }: Closing,
): Operation[] {
  const open = new Map(operations.filter(({ f }) => subject.isCommand(f)).map(one => [callOf(one).id, one]))
  const commands = ledger.map(({ id }) => {
    const operation = open.get(id)
    if (open.delete(id)) return operation!
    const call = history.map(({ value }) => value as NumberedCall).find(one => one.id === id)!
    const isDoubled = ledger.filter(line => line.id === id).length > 1
    const fault = isDoubled
      ? 'was called once, and ran twice'
      : 'ran, though its caller was told that it had not'
    throw groupMistake('once', `${subject.callText(call)} ${fault}`)
  })
  const lost = [...open.values()].find(({ result }) => result !== undefined)
  if (lost !== undefined)
    throw groupMistake('once', `${subject.callText(callOf(lost))} was answered, and then lost`)
  return commands
}

/** Each state of the model is a number of commands that have run. */
function findOrder(
  subject: Subject,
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
      if ((answerOf(operation)?.position ?? position) !== position) return undefined
      if (!subject.isCommand(operation.f)) return position
      return commands[position] === operation ? position + 1 : undefined
    },
  }
  const all = [...commands, ...queries].sort((a, b) => a.start - b.start)
  const found = findNoOrder(all, model)
  if (found === null) return
  const position = found.order.filter(({ f }) => subject.isCommand(f)).length
  const stuck = found.next.reduce((a, b) => (b.end < a.end ? b : a))
  throw groupMistake(
    'order',
    `the history is not linearizable: ${subject.callText(callOf(stuck))} saw the state after ${answerOf(stuck)?.position} commands, but the calls around it allow only the state after ${position}`,
  )
}

function replay(
  subject: Subject,
  commands: readonly Operation[],
  queries: readonly Operation[],
  { ledger, scheduled, digest }: Closing,
): void {
  const state = subject.initial()
  const hint = 'look for state outside the state, or for something that a snapshot leaves out'
  const check = (operation: Operation, moment: CommandMoment): void => {
    const due = subject.perform(state, callOf(operation), moment)
    const found = answerOf(operation)?.outcome ?? due
    if (!isSameOutcome(due, found))
      throw subject.mistake(
        'order',
        operation.f,
        `in the group, ${subject.callText(callOf(operation))} ${subject.outcomeText(found)}; on a single copy, after the same commands, it ${subject.outcomeText(due)}`,
        hint,
      )
  }
  const schedule = new Schedule()
  let [position, scheduledCount, nowMs] = [0, 0, 0]
  for (;;) {
    for (const query of queries) {
      const answer = answerOf(query)!
      if (answer.position === position && answer.scheduledCount === scheduledCount) check(query, NO_MOMENT)
    }
    const fired = scheduled[scheduledCount]?.position === position ? scheduled[scheduledCount++] : undefined
    const line = fired ?? ledger[position]
    if (line === undefined) break
    const call = fired ? dueCommand(subject, schedule, fired) : callOf(commands[position]!)
    if (line.nowMs < nowMs) throw groupMistake('order', `the time goes back at ${subject.callText(call)}`)
    if (fired) subject.perform(state, call, line)
    else {
      // Those that are due run first, unless there are more than one entry takes.
      if (schedule.dueMs < line.nowMs && scheduledCount < DUE_PER_ENTRY_MAX)
        throw groupMistake(
          'once',
          `a scheduled command was due before ${subject.callText(call)}, and did not run`,
        )
      check(commands[position++]!, line)
    }
    nowMs = line.nowMs
    schedule.addAll(nowMs, subject.scheduled)
  }
  if (digestOf(subject, state) !== digest)
    throw new Mistake(
      'order',
      'the group ends in another state than a single copy that runs the same commands',
      { hint },
    )
}

/** @throws Mistake unless the line is that of the first command in the schedule, and its time has come */
function dueCommand(subject: Subject, schedule: Schedule, { number, nowMs }: ScheduledLine): DueCommand {
  const [due] = schedule.due(nowMs)
  if (due?.number === number) return due
  const instead = due ? `in place of ${subject.callText(due)}` : 'when none was due'
  throw groupMistake('once', `a scheduled command ran twice, early or out of order, ${instead}`)
}
