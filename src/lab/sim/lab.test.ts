// @module-tag long
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { ETHERNET_LAB } from '../../../test/support/lab/ethernet-lab.ts'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { withSite } from '../inproc/inproc-foreground.ts'
import { queryLab } from '../inproc/lab-client.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { simulateLab } from './lab.ts'

describe('sim/lab', () => {
  it('switches carry frames: neighbours in one subnet reach each other while their switch is there', async () => {
    const events = 'expect: [ignored]\nevents: [{ at 10s: kill s1 for=5s }]'
    const report = await simulateLab(FEATURES, parseLab('f', `${ETHERNET_LAB}${events}\n`, { mode: 'sim' }))
    const pings = report.traffic.filter(({ kind }) => kind === 'ping')
    const cutOff = pings.filter(({ sent, answered }) => sent - answered === 5)
    expect(cutOff.map(({ from, to }) => `${from} ${to}`).join()).toBe(
      'a b,a r,a host,b a,b r,b host,r a,r b,host a,host b',
    )
    expect(pings.filter(({ sent, answered }) => sent === answered)).toHaveLength(pings.length - cutOff.length)
    expect(await simulateLab(FEATURES, parseLab('f', `${ETHERNET_LAB}${events}\n`, { mode: 'sim' }))).toEqual(
      report,
    )
  })

  it('without events all neighbours ping each other', async () => {
    const text = 'version: 1\nname: x\nnodes: {a: , b: }\nlinks: [a -- b]\n'
    const { traffic } = await simulateLab(FEATURES, parseLab('f', text, { mode: 'sim' }), {
      seconds: 3,
    })
    expect(traffic.filter(({ kind }) => kind === 'ping')).toMatchObject([
      { from: 'a', sent: 4, answered: 4 },
      { from: 'b', sent: 4, answered: 4 },
    ])
  })

  it('iperf: a link without a limit has what a sender may, others what the link lets through; tests share a server node', async () => {
    const run = (impair: string) => {
      const text = `version: 1\nname: x\nexpect: [cap]\nnodes: {a: , b: {services: {iperf: {port: 5000}}}}\nlinks: [{endpoints: [a, b], impair: {${impair}}}]\n`
      const events = ['at 0s: iperf a b for=2s', 'at 1s: iperf a b']
      return simulateLab(FEATURES, parseLab('f', `${text}events: [${events.join(', ')}]`, { mode: 'sim' }))
    }
    const free = await run('')
    expect(free.iperf).toMatchObject([
      { from: 'a', to: 'b', seconds: 2, retransmits: 0, isCapped: true, failed: null },
      { name: 'a->b#2', seconds: 1, failed: null },
    ])
    expect(Math.round(free.iperf[0]!.bitsPerSecond! / 1e6)).toBe(100)
    expect(free.iperf[0]!.received).toBe(free.iperf[0]!.sent)
    // From its beginning: the last event ends when two seconds are over.
    expect(free.seconds).toBe(7)
    const slow = await run('rate: 10mbit, delay: 5ms')
    expect(slow.iperf[0]!.bitsPerSecond).toBeGreaterThan(8e6)
    expect(slow.iperf[0]!.bitsPerSecond).toBeLessThan(10e6)
    expect(await run('rate: 10mbit, delay: 5ms')).toEqual(slow)
  })

  it('iperf: machines die meanwhile, and the next test begins anew', async () => {
    const events = [
      'at 0s: iperf a b for=9s',
      'at 1s: power-off a for=1s',
      'at 3s: kill b for=1s',
      'at 5s: iperf a b',
      'at 7s: iperf a b for=9s',
    ]
    const links = 'links: [{endpoints: [a, b], impair: {rate: 10mbit}}]'
    const text = `version: 1\nname: x\nnodes: {a: , b: {services: [iperf]}}\n${links}\n`
    const topology = parseLab('f', `${text}events: [${events.join(', ')}]`, { mode: 'sim' })
    const { iperf } = await simulateLab(FEATURES, topology, { seconds: 8 })
    expect(iperf.map(({ failed }) => failed)).toEqual([
      'a has died',
      null,
      expect.stringContaining('the lab ended before it'),
    ])
  })

  it('faults of machines and links, each undone after its time', async () => {
    const events = [
      'at 0s: ping a b every=100ms',
      'at 950ms: cut b--a from=b for=1s',
      'at 2950ms: pause b for=900ms',
      'at 3950ms: power-off b for=1s',
      'at 5950ms: impair a--b delay=20ms for=1s',
      'at 5960ms: clock b speed=1.5 wall=-1440min for=1s',
      'at 5970ms: disk b error=10% stall=5ms for=1s',
    ]
    const text =
      'version: 1\nname: x\nnodes: {a: , b: }\nlinks: [{endpoints: [a, b], impair: {delay: 1ms}}]\n'
    const output: string[] = []
    const topology = parseLab('f', `${text}events: [${events.join(', ')}]`, { mode: 'sim' })
    const { traffic } = await simulateLab(FEATURES, topology, { say: line => output.push(line), seconds: 8 })
    // Silent for a second each time; one that is paused answers what still waits for its answer, late.
    expect(traffic[0]).toMatchObject({ sent: 81, answered: 61, maxMs: 851 })
    expect(output.slice(1)).toEqual(
      expect.arrayContaining([
        '4.950 s: start b',
        '6.950 s: impair a--b delay=1ms',
        '6.960 s: clock b is healthy again',
        '6.970 s: disk b is healthy again',
      ]),
    )
  })

  it('at a pace commands take part, and a file with them as events repeats the run', async () => {
    const text = 'version: 1\nname: x\nnodes: {a: , b: }\nlinks: [{endpoints: [a, b], impair: {loss: 20%}}]\n'
    const topology = parseLab('f', text, { mode: 'sim' })
    const state = mkdtempSync(join(tmpdir(), 'putnext-lab-'))
    const end = new AbortController()
    const ask = async (): Promise<void> => {
      const directory = new LabDirectory('x', state)
      expect(await queryLab(directory)).toMatchObject({ down: [] })
      expect(await queryLab(directory, 'cut b--a')).toMatchObject({ down: ['a--b'] })
      await expect(queryLab(directory, 'cut a--c')).rejects.toThrow('there is no link "a--c"')
      // Its peers are told, which takes some virtual time.
      for (const what of ['join a--b', 'stop a', 'start a', 'impair a--b delay=3ms'])
        await queryLab(directory, what)
      end.abort()
    }
    try {
      let asked: Promise<void> | null = null
      const report = await withSite(topology, { say: () => {}, state }, site => {
        const up: typeof site.up = async lab => {
          await site.up(lab)
          asked = ask()
        }
        const pace = { secondsPerSecond: 50, signal: end.signal, site: { ...site, up } }
        return simulateLab(FEATURES, topology, { pace })
      })
      await asked
      expect(report.commands).toHaveLength(5)
      const again = parseLab('f', `${text}events: [${report.commands.join(', ')}]`, { mode: 'sim' })
      expect(await simulateLab(FEATURES, again, { seconds: report.seconds })).toEqual({
        ...report,
        commands: [],
      })
    } finally {
      rmSync(state, { recursive: true, force: true })
    }
  })
})
