/** `putnext election`: runs an election on live nodes, or on a lab file in virtual time. */

import { statSync } from 'node:fs'
import { readLab } from '../../../../lab/file/lab-file.ts'
import { simulateLab } from '../../../../lab/sim/lab.ts'
import type { LabEvent, Topology } from '../../../../lab/topology/topology.ts'
import { checkVerdict } from '../../../../stack/base/verdict-rules.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_DONE, EXIT_FAILED, UsageError } from '../../../../tools/cli/exit-codes.ts'
import type { ElectionReports } from '../../lab/lab-elections.ts'
import { electAmongNodes } from './election-nodes.ts'

export const election: CommandRun = async invocation => {
  const where = invocation.args.required('WHERE')
  const isFile = statSync(where, { throwIfNoEntry: false })?.isFile() === true || /\.ya?ml$/.test(where)
  return isFile ? electInSimulation(invocation, where) : electAmongNodes(invocation)
}

/** Adds an election, started by the first member, if the lab file schedules none. */
function withElection(file: string, topology: Topology): Topology {
  const { events = [], nodes } = topology
  if (events.some(({ action }) => action === 'elect')) return topology
  const first = nodes.find(({ services }) => Object.hasOwn(services, 'election'))
  if (first === undefined)
    throw new UsageError(
      `no node of ${file} is a member of elections`,
      'give its nodes services: {election: {members: {n1: ADDRESS, n2: ADDRESS}}}',
    )
  const startEvent: LabEvent = { atMs: 1_000, action: 'elect', targets: [first.name], options: {} }
  return { ...topology, events: [...events, startEvent] }
}

async function electInSimulation({ host, args, out }: Invocation, file: string): Promise<number> {
  const seed = args.number('seed')
  const features = await host.features()
  const lab = withElection(
    file,
    readLab(features, file, { mode: 'sim', ...(seed === undefined ? {} : { seed }) }),
  )
  // An election that never ends is an answer, although the verdict lists it as a workload that was cut short.
  const rules = { measures: 'nothing', expect: lab.expect } as const
  const {
    elections: steps,
    seconds,
    verdict,
  } = await simulateLab<ElectionReports>(features, lab, { say: text => out.line(text), rules })
  const numbers = [...new Set(steps.map(step => step.election))].filter(number => number > 0)
  const elections = numbers.map(number => {
    const own = steps.filter(step => step.election === number)
    return {
      election: number,
      winner: own.find(({ what: label }) => label === 'has-quorum')?.who ?? null,
      steps: own,
    }
  })
  const isDecided = elections.length > 0 && elections.every(({ winner }) => winner !== null)
  if (isDecided) checkVerdict(verdict, { ...rules, measures: 'virtual' })
  out.report({ name: lab.name, seed: lab.seed, seconds, elections }, () =>
    elections
      .map(({ election: number, winner }) => `election ${number}: ${winner ?? 'no winner yet'}`)
      .join('\n'),
  )
  if (isDecided) return EXIT_DONE
  out.failed({ code: 'ERR_TIMED_OUT', message: 'an election did not end' })
  return EXIT_FAILED
}
