import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { played, received, sent } from '../../../test/support/timeline-entries.ts'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { type RunReply, type RunRequest, readMessages, send } from '../../lab/machines/messages.ts'
import { LabJournal } from '../../lab/state/journal.ts'
import { LabDirectory } from '../../lab/state/lab-directory.ts'
import { agentSocket, noteEnd } from '../../lab/state/launcher-state.ts'
import { recordOf } from '../../lab/state/marks.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import type { TimelineEntry } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import type { MachineReport, ReportRequest } from './machine-follower.ts'
import { isReportedHere } from './machine-reporter.ts'
import { MultiMachineFeed } from './multi-machine-feed.ts'

const FILE = 'version: 1\nname: big\nnodes: { n1: {}, n2: {} }\nlinks: [n2 -- n1]\n'
const seenFrom = (here: number | null): Topology => ({
  ...parseLab('big.yaml', FILE),
  machines: { names: ['m1', 'm2'], here },
})
const ORIGINS_US = [5e12, -3e9]

/** Stands for an agent that runs `lab-watch`. @param entries - with times on this process's clock */
async function serve(socket: Socket, originUs: number, entries: TimelineEntry[]): Promise<void> {
  for await (const { stdin } of readMessages<RunRequest>(socket)) {
    if (stdin === null) send<RunReply>(socket, { exitCode: 0 })
    if (typeof stdin !== 'string') continue
    const request: ReportRequest = JSON.parse(Buffer.from(stdin, 'base64').toString())
    const due = request.entries === undefined ? [] : entries.splice(0)
    const report: MachineReport = {
      us: hostNowUs() + originUs,
      entries: due.map(entry => ({ ...entry, us: entry.us + originUs })),
    }
    const stdout = Buffer.from(`${JSON.stringify(report)}\n`).toString('base64')
    send<RunReply>(socket, { stdout, wantsInput: true })
  }
}

/** Watches a packet whose receipt has an earlier stamp than its sending. @param end - runs once both are shown */
async function watch(end: (directory: LabDirectory, stop: () => void) => void, losesMachines = true) {
  const state = mkdtempSync(join(tmpdir(), 'putnext-watch-'))
  onTestFinished(() => rmSync(state, { recursive: true }))
  const directory = new LabDirectory('big', state)
  mkdirSync(directory.path)
  directory.writeTopology(seenFrom(null))
  const journal = new LabJournal(directory.journal)
  journal.write({ kind: 'lab', name: 'big', id: 'one', ...recordOf(process.pid)! })
  journal.close()
  const [ms, segment] = [Math.floor(hostNowUs() / 1_000), { from: 1, to: 2 }]
  const sockets: Socket[] = []
  for (const [at, entry] of [sent(ms, segment), received(ms - 50, segment)].entries()) {
    const agent = createServer(socket => {
      sockets.push(socket.on('error', () => {}))
      void serve(socket, ORIGINS_US[at]!, [entry])
    }).listen(agentSocket(directory, at))
    onTestFinished(() => void agent.close())
  }
  const shown: TimelineEntry[] = []
  const stopped = new AbortController()
  await new MultiMachineFeed(FEATURES, directory, seenFrom(null)).run(entries => {
    if (shown.push(...entries) !== 2) return
    if (losesMachines) for (const socket of sockets) socket.destroy()
    end(directory, () => stopped.abort())
  }, stopped.signal)
  return { shown, sentUs: ms * 1_000 }
}

describe('a lab on two machines', () => {
  it('has one clock, on which no packet arrives before it was sent', async () => {
    const { shown, sentUs } = await watch((_, stop) => stop(), false)
    expect(shown).toMatchObject([
      { node: 'n1', isSent: true },
      { node: 'n2', isSent: false },
    ])
    expect(shown[1]!.us).toBeGreaterThanOrEqual(shown[0]!.us)
    for (const { us } of shown) expect(Math.abs(us - sentUs)).toBeLessThan(60e6)
  })

  it('reports once that it has gone down', async () => {
    const { shown } = await watch(({ path }) => rmSync(path, { recursive: true }))
    expect(shown.slice(2)).toMatchObject([{ text: 'the lab has gone down', isProblem: false }])
  })

  it('reports once that a lost machine has ended it', async () => {
    const { shown } = await watch(directory => noteEnd(directory, 'm2 is silent'))
    expect(shown.slice(2)).toMatchObject([{ text: expect.stringContaining('m2 is silent'), isProblem: true }])
  })

  it.each([
    'cut n2--n1',
    'join n2--n1',
    'impair n2--n1 from=n1 delay=1ms',
    'clear n2--n1',
    'partition n2',
    'heal',
  ])('has one machine that reports "%s"', words => {
    expect([0, 1].filter(here => isReportedHere(seenFrom(here), played(0, words)))).toHaveLength(1)
  })
})
