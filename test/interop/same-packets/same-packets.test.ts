/** The same odd packets, sent to a kernel and to a node's stack. What they answer, deliver and forward must agree. */
import { readFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { missing, skipFor, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { ACCEPTED } from './accepted.ts'
import { CASES, type Case } from './cases.ts'
import { type Outline, outline } from './outline.ts'
import { type Setup, type Side, startKernel, startStack } from './sides.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip', 'ipv6')

async function play(side: Side, { steps }: Case): Promise<Outline[]> {
  const all: Outline[] = []
  let last: Buffer = Buffer.alloc(0)
  for (const step of steps) {
    const effects = await side.offer(typeof step === 'function' ? step(last) : step)
    last = effects.sent[0]?.packet ?? last
    all.push(...outline(effects))
  }
  return all
}

const brief = (all: readonly Outline[]): string => all.map(({ what }) => what).join(', ') || 'nothing'
const inFull = (all: readonly Outline[]): string =>
  all.map(({ what, details }) => `\n    ${what}: ${details}`).join('')

function acceptedFor({ isRouter, offload }: Setup, isLeastMtuHigh: boolean): Record<string, string> {
  const entries = Object.values(ACCEPTED).flatMap(
    ({ always, host, router, offloadingRouter, highLeastMtu }) =>
      Object.entries({
        ...always,
        ...(isRouter ? router : host),
        ...(isRouter && offload && offloadingRouter),
        ...(isLeastMtuHigh && highLeastMtu),
      }),
  )
  return Object.fromEntries(entries)
}

/** Some builds of Linux fragment for 1,280 bytes after a report of 400, and others for 552. */
async function hasHighLeastMtu(setup: Setup): Promise<boolean> {
  const kernel = await startKernel(setup)
  try {
    const effects = await play(kernel, CASES.find(({ name }) => name === 'v4 too big: below the least MTU')!)
    return effects.some(({ what, details }) => what === 'fragment' && details.includes(' at 1256,'))
  } finally {
    kernel.close()
  }
}

describe.skipIf(reason !== '')(
  titleWithSkipReason('the same packets for Linux and for a node', reason),
  () => {
    it.for([
      { isRouter: false, offload: false },
      { isRouter: false, offload: true },
      { isRouter: true, offload: false },
      { isRouter: true, offload: true },
    ])('router $isRouter, offload $offload: only the accepted differences', async (setup, context) => {
      const accepted = acceptedFor(setup, await hasHighLeastMtu(setup))
      const kernel = await startKernel(setup)
      onTestFinished(() => kernel.close())
      skipFor(context, kernel.hasUso ? '' : 'the kernel has no USO')
      const stack = startStack(setup)
      const differences: Record<string, string> = {}
      const seen = new Set<string>()
      let news = ''
      for (const one of CASES) {
        const [linux, ours] = [await play(kernel, one), await play(stack, one)]
        for (const { what } of linux) seen.add(what)
        if (inFull(linux) === inFull(ours)) continue
        // No accepted difference excuses a damaged packet.
        expect(inFull(ours), one.name).not.toContain('BAD')
        differences[one.name] = `${brief(linux)} | ${brief(ours)}`
        if (differences[one.name] !== accepted[one.name])
          news += `\n${one.name}\n  Linux:${inFull(linux)}\n  Putnext:${inFull(ours)}`
      }
      stack.close()
      expect(differences, news).toEqual(accepted)
      expect([...seen]).toEqual(
        expect.arrayContaining(['echo reply', 'delivered', 'udp', 'fragment', 'tcp RA']),
      )
      expect(seen.has('forwarded')).toBe(setup.isRouter)
    })
  },
)

it('the README lists the accepted differences and no others, each with a reason and a consequence', () => {
  const page = readFileSync(new URL('README.md', import.meta.url), 'utf8')
  const rows = page.match(/^\| .* \|$/gm)!.map(row => row.slice(2, -2).split(' | '))
  expect(rows.filter(cells => cells.length !== 5 || cells.includes(''))).toEqual([])
  expect(rows.slice(2).map(([packet]) => packet)).toEqual(Object.keys(ACCEPTED))
})
