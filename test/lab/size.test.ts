/** Labs of 1,000 nodes come up, and a sample of their pairs can ping. `large-lab.test.ts` checks their plan in CI. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { TestCluster } from '../support/machines/cluster.ts'
import { startSshd, withoutSshd } from '../support/machines/sshd.ts'
import { releaseOnly } from '../support/run-size.ts'

const TIMEOUT_MS = 900_000

/** A tree in which each node has up to ten children. */
function tree(kind: 'stack' | 'linux'): string {
  const links = Array.from({ length: 999 }, (_, i) => `n${Math.floor(i / 10) + 1} -- n${i + 2}`)
  return `version: 1\nname: big\nnodes: {n1..1000: {kind: ${kind}}}\nlinks: [${links.join(', ')}]\n`
}

describe.skipIf(releaseOnly() !== '')(titleWithSkipReason('1,000 stacks', releaseOnly()), () => {
  it('ping each other in a simulation', { timeout: TIMEOUT_MS }, async () => {
    const events = Array.from({ length: 50 }, (_, i) => `{at 1s: ping n${1 + i * 10} n${1_000 - i * 9}}`)
    const lab = parseLab('big.yaml', `${tree('stack')}events: [${events.join(', ')}]`, {
      mode: 'sim',
    })
    const { traffic } = await simulateLab(FEATURES, lab)
    expect(traffic).toHaveLength(events.length)
    expect(traffic.filter(({ sent, answered }) => sent === 0 || answered < sent)).toEqual([])
  })
})

const reason = releaseOnly() || withoutSshd()

describe.skipIf(reason !== '')(titleWithSkipReason('1,000 kernel hosts', reason), () => {
  it('ping each other over three machines', { timeout: TIMEOUT_MS }, async () => {
    const cluster = await TestCluster.start()
    try {
      await startSshd(cluster)
      writeFileSync(join(cluster.folder, 'big.yaml'), tree('linux'))
      expect(await cluster.run('root', 'putnext lab up big.yaml --on ssh:m1,m2,m3')).toMatchObject({
        code: 0,
      })
      expect(await cluster.run('root', 'putnext lab ping big')).toMatchObject({
        code: 0,
        stdout: expect.stringContaining(
          '8000 of 8000 pings answered in a sample: each node pinged 4 of the 999',
        ),
      })
      expect(await cluster.run('root', 'putnext lab down big')).toMatchObject({ code: 0 })
    } finally {
      await cluster.stop()
    }
  })
})
