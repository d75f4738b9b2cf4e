import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeEach, describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { programPortPath } from '../../node/base/find-node.ts'
import { ControlClient } from '../../node/control/client.ts'
import { StackError } from '../../stack/base/errors.ts'
import { errorSummary } from '../../stack/base/serialized-error.ts'
import type { FaultState } from '../file/events/differences.ts'
import { readEvent } from '../file/events/events.ts'
import { type RunRequest, readMessages, send } from '../machines/messages.ts'
import { RunningLab } from '../netns/running-lab.ts'
import { LabJournal } from '../state/journal.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { agentSocket } from '../state/launcher-state.ts'
import { isHealthy } from './health-problems.ts'
import type { MachineRequest } from './machine-request.ts'
import { applyToMachines, multiMachinePing, multiMachineStatus } from './multi-machine.ts'
import type { LabStatus } from './status.ts'

const FILE = `version: 1
name: big
nodes: { a: { machine: 2 }, b: { machine: 1 }, c: { machine: 2, kind: linux } }
links: [a -- b, a -- c]
`
const topology = { ...parseLab('big.yaml', FILE), machines: { names: ['m1', 'm2'], here: null } }
const state = mkdtempSync(join(tmpdir(), 'putnext-spread-'))
const directory = new LabDirectory('big', state)
const asked: [number, MachineRequest][] = []
const askedMachines = (): number[] => asked.map(([machine]) => machine).sort()
let answer: (machine: number, request: MachineRequest) => unknown

function answerWith(given: typeof answer): void {
  answer = given
}

/** Stands for an agent that runs `lab-machine`, which first prints a warning. */
async function serve(machine: number, socket: Socket): Promise<void> {
  for await (const { stdin } of readMessages<RunRequest>(socket)) {
    if (typeof stdin !== 'string') continue
    const request = JSON.parse(Buffer.from(stdin, 'base64').toString())
    asked.push([machine, request])
    const result = answer(machine, request)
    const line = JSON.stringify(result instanceof Error ? { error: errorSummary(result) } : { result })
    send(socket, { stderr: Buffer.from(`a warning\n${line}\n`).toString('base64') })
    send(socket, { exitCode: 0 })
  }
}

mkdirSync(directory.path)
directory.writeTopology(topology)
const agents = [0, 1].map(at =>
  createServer(socket => void serve(at, socket).catch(() => {})).listen(agentSocket(directory, at)),
)

beforeEach(() => void asked.splice(0))
afterAll(() => {
  for (const agent of agents) agent.close()
  rmSync(state, { recursive: true })
})

const faults = (nodes: FaultState['nodes'] = {}): FaultState => ({
  links: topology.links,
  cuts: [],
  partition: null,
  nodes,
})

describe('the status of a lab on two machines', () => {
  const node = (name: string, control: string | null): object => ({ name, healthy: true, pid: 7, control })
  const link = (name: string, state: string, ...addresses: string[][]): object => ({ name, state, addresses })
  const cut = { kind: 'cut', target: 'a--b', text: 'a--b is cut' }
  const first = { nodes: [node('b', '/far/b.sock')], links: [link('a--b', 'up', ['stale'], ['b1'])] }
  const second = {
    nodes: [node('a', '/far/a.sock'), node('c', null)],
    links: [link('a--b', 'up', ['a1'], ['stale']), link('a--c', 'up', ['a2'], ['c1'])],
  }

  function statusWith(...changes: object[]): Promise<LabStatus> {
    answerWith(at => ({ partition: null, differences: [], ...[first, second][at], ...changes[at] }))
    return multiMachineStatus(directory, topology)
  }

  it("has the nodes in the file's order, with only paths and process IDs that hold here", async () => {
    const status = await statusWith()
    expect(status.nodes.map(({ name, pid, control }) => [name, pid, control])).toEqual([
      ['a', null, directory.socket('a')],
      ['b', null, directory.socket('b')],
      ['c', null, null],
    ])
    expect(isHealthy(status)).toBe(true)
  })

  it("takes each end's addresses from its machine, and shows a link as down if one side is", async () => {
    const { links } = await statusWith({ links: [link('a--b', 'down', ['stale'], ['b1'])] })
    expect(links).toEqual([link('a--b', 'down', ['a1'], ['b1']), link('a--c', 'up', ['a2'], ['c1'])])
  })

  it('lists a fault once if all machines have it', async () => {
    const paused = { kind: 'pause', target: 'a', text: 'a is paused' }
    const status = await statusWith({ differences: [cut] }, { differences: [cut, paused] })
    expect(status.differences).toEqual([cut, paused])
    expect(status.halfApplied).toBeUndefined()
  })

  it('is unhealthy if a machine lacks a fault of a link', async () => {
    const status = await statusWith({}, { differences: [cut] })
    expect(status.differences.map(({ text }) => text)).toEqual(['a--b is cut, but only on m2'])
    expect(isHealthy(status)).toBe(false)
  })

  it.each([
    { cable: 'dead' },
    { queueFaults: ['a: failed'] },
    { failedModules: [{ node: 'fabric' }] },
    { wrongPackets: [{ node: 'a' }] },
    { machines: [{ problem: 'no answer' }] },
  ])('is unhealthy if the last machine reports %j', async trouble => {
    expect(isHealthy(await statusWith({ cable: 'running', wrongPackets: [] }, trouble))).toBe(false)
  })
})

it("pings with the stopped nodes of all machines, and sorts the results in the file's order", async () => {
  answerWith((at, { kind }) =>
    kind === 'faults'
      ? faults([{ pause: ['b'] }, { ended: ['c'] }][at])
      : [[{ from: 'b' }], [{ from: 'a' }, { from: 'c' }]][at],
  )
  expect((await multiMachinePing(directory, topology, undefined, 1)).map(({ from }) => from)).toEqual([
    'a',
    'b',
    'c',
  ])
  expect(asked.slice(2).sort(([a], [b]) => a - b)).toEqual(
    [0, 1].map(at => [at, { kind: 'ping', stopped: ['b', 'c'], sample: 1 }]),
  )
})

describe('a fault on two machines', () => {
  const apply = (words: string): Promise<FaultState[]> =>
    applyToMachines(FEATURES, directory, topology, readEvent(FEATURES, 'at 0s', words, topology))

  it.each([
    ['kill a', [1]],
    ['cut a--c', [0, 1]],
    ['partition a b', [0, 1]],
    ['reset', [0, 1]],
  ])('"%s" goes to the machines %j', async (words, machines) => {
    answerWith(() => [faults(), faults()])
    await apply(words)
    expect(askedMachines()).toEqual(machines)
  })

  it('says which machines have it if one fails', async () => {
    answerWith(at => (at === 0 ? [faults(), faults()] : new StackError('ERR_BUSY', 'busy')))
    await expect(apply('cut a--b')).rejects.toMatchObject({
      code: 'ERR_BUSY',
      message: 'the fault was applied only on m1\n  on the machine m2: busy',
      hint: expect.stringContaining('lab fault reset --lab big'),
    })
  })

  it('reports an error of all machines as one machine would', async () => {
    const error = new StackError('ERR_BAD_CONFIG', 'no such rate')
    answerWith(() => error)
    await expect(apply('cut a--b')).rejects.toMatchObject({ code: error.code, message: error.message })
  })
})

describe('a lab on other machines refuses', () => {
  const refusal = expect.objectContaining({
    code: 'ERR_NOT_SUPPORTED',
    hint: expect.stringContaining('lab exec'),
  })

  it('access to its namespaces', () => {
    const journal = new LabJournal(directory.journal)
    journal.write({ kind: 'lab', name: 'big', id: '1', pid: 1, startTime: '0' })
    journal.write({ kind: 'up' })
    journal.close()
    expect(() => new RunningLab(FEATURES, 'big', null as never, state)).toThrow(refusal)
  })

  it('to attach a program to a node', async () => {
    writeFileSync(directory.socket('a'), '')
    expect(() => programPortPath('big/a', { PUTNEXT_STATE_DIR: state })).toThrow(refusal)
    await expect(new ControlClient(directory.socket('a')).programs('a.ipc')).rejects.toEqual(refusal)
  })
})
