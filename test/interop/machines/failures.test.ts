/** Labs of three kernel hosts on three machines: two at once, networks that lose their frames, and sudden ends. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { readJournal, summarize } from '../../../src/lab/state/journal.ts'
import { titled } from '../../../src/stack/host/testing/requirements.ts'
import type { TestAccount } from '../../support/machines/cluster.ts'
import { HeadSession, type TestEngine, withoutEngine } from './session.ts'

const LAB = `version: 1
name: small
defaults: { node: { kind: linux } }
nodes: { a, b, c }
links: [a -- b, b -- c]
`

/** The hop limit of a packet shows how often each direction of the module has seen it. */
const MODULE = `import { definePacketModule } from 'putnext/packet'
const lower = by => packet => {
  if (packet.hopLimit !== 255) packet.setHopLimit(packet.hopLimit - by)
}
export default definePacketModule({ name: 'mark', open: () => ({}), down: lower(1), up: lower(10) })
`

/** The silence of the cases that wait for its end. It also limits the probe of the tunnels. */
const SHORT_SILENCE = '20s'

async function sessionWithLab(engine: TestEngine, account: TestAccount): Promise<HeadSession> {
  const head = await HeadSession.start(engine, account)
  const write = (name: string, text: string): void => writeFileSync(join(head.cluster.folder, name), text)
  write('small.yaml', LAB)
  write('marked.yaml', LAB.replace('a -- b', '{ endpoints: [a, b], modules: [./mark.mjs] }'))
  write('mark.mjs', MODULE)
  return head
}

async function start(head: HeadSession, words: string, silence?: string): Promise<string> {
  const { code, stderr } = await head.up(words, silence)
  expect(code, stderr).toBe(0)
  return stderr
}

async function killLauncher(head: HeadSession, lab: string): Promise<void> {
  const journal = `/proc/${head.cluster.head.pid}/root${head.state}/${lab}/journal`
  await head.sh(`kill -KILL ${summarize(readJournal(journal)).owner!.pid}`)
}

async function expectEnded(head: HeadSession, lab: string, reason: RegExp): Promise<void> {
  await head.untilClean([`head: file ${head.state}/.ended-${lab}`])
  const { stdout, stderr } = await head.run(`putnext lab status ${lab}`)
  expect(stdout + stderr).toMatch(reason)
  await head.sh('putnext lab prune')
  expect(head.leftovers()).toEqual([])
}

describe.skipIf(withoutEngine('ssh') !== '')(
  titled('on ssh, as an ordinary user', withoutEngine('ssh')),
  () => {
    let head: HeadSession
    beforeAll(async () => {
      head = await sessionWithLab('ssh', 'user')
      // Many real networks drop IP fragments. Every lab that starts here shows that the tunnels need none.
      head.cluster.machines[2]!.drop('fragments', 'ip frag-off & 0x3fff != 0')
    })
    afterAll(() => head?.cluster.stop())

    it('runs two labs with the same addresses at once, and one outlives the launcher of the other', async () => {
      expect(await start(head, 'small.yaml')).toMatch(/round trip/)
      await start(head, 'marked.yaml --name second')
      await head.sh('putnext lab fault down b--c --lab small')
      const ping = 'ping -n -4 -c 1 -W 60 b; ping -n -4 -c 1 -W 60 c'
      // In the second lab, the link's module runs once at each of its ends.
      expect((await head.exec('second/a', ping)).match(/ttl=\d+/g)).toEqual(['ttl=53', 'ttl=52'])
      expect(await head.exec('small/a', `${ping} || true`)).toMatch(/ttl=64.*\b0 received/s)
      await killLauncher(head, 'small')
      await head.exec('second/a', ping)
      await head.sh('putnext lab down second')
      await expectEnded(head, 'small', /the lab small ended at .*launcher/)
    })

    it.each([
      ['a blocked UDP port', 'ip saddr m2 udp dport 7171'],
      ['a path that drops large datagrams', 'ip saddr m2 udp length gt 1000'],
    ])('fails to start with %s, and names both machines and the port', async (_, match) => {
      const m3 = head.cluster.machines[2]!
      m3.drop('firewall', match)
      const { code, stderr } = await head.up('small.yaml --udp-port 7171', SHORT_SILENCE)
      m3.sh('nft delete table firewall')
      expect(code, stderr).toBeGreaterThan(0)
      const error = stderr.slice(stderr.indexOf('putnext:'))
      for (const word of ['m2', 'm3', '7171']) expect(error).toContain(word)
      await head.untilClean()
    })

    it('fails to start if a module differs on one machine, or a folder is missing there', async () => {
      const { folder, machines } = head.cluster
      // Each machine has a /tmp of its own.
      await head.sh('echo "export { default } from \'$PWD/mark.mjs\'" >/tmp/mark.mjs; mkdir /tmp/own')
      for (const { name } of machines.slice(0, 2))
        await head.sh(`ssh ${name} 'cat >/tmp/mark.mjs' </tmp/mark.mjs`)
      await head.sh("ssh m2 'echo >>/tmp/mark.mjs'; ssh m1 mkdir /tmp/of-m1")
      const errorOf = async (lab: string): Promise<string> => {
        writeFileSync(join(folder, 'other.yaml'), lab)
        return (await head.up('other.yaml')).stderr
      }
      expect(
        await errorOf(LAB.replace('a -- b', '{ endpoints: [a, b], modules: [/tmp/mark.mjs] }')),
      ).toContain('on m2: /tmp/mark.mjs differs from')
      const nodes = '{ a: { workdir: /tmp/of-m1 }, b, c: { workdir: /tmp/own } }'
      expect(await errorOf(LAB.replace('{ a, b, c }', nodes))).toContain(
        'on m3: nodes.c.workdir: there is no folder /tmp/own',
      )
      await head.sh(
        'rm -r /tmp/mark.mjs /tmp/own; ssh m1 rm -r /tmp/mark.mjs /tmp/of-m1; ssh m2 rm /tmp/mark.mjs',
      )
      await head.untilClean()
    })

    it('ends when the network begins to drop large datagrams, although ssh still works', async () => {
      const m3 = head.cluster.machines[2]!
      await start(head, 'small.yaml --udp-port 7171', SHORT_SILENCE)
      expect(await head.exec('c', 'hostname')).toBe('c\n')
      m3.drop('firewall', 'udp dport 7171 udp length gt 1000')
      await expectEnded(
        head,
        'small',
        /no full-size frame has passed between the machines m3 \(UDP port 7171\) and m2/,
      )
      m3.sh('nft delete table firewall')
    })

    it('ends when a machine loses power, and the others clean up', async () => {
      await start(head, 'small.yaml', SHORT_SILENCE)
      await head.cluster.machines[1]!.losePower()
      await expectEnded(head, 'small', /the lab small ended at .*\bm2\b/)
    })
  },
)

describe.skipIf(withoutEngine('slurm') !== '')(titled('on Slurm, as root', withoutEngine('slurm')), () => {
  let head: HeadSession
  beforeAll(async () => {
    head = await sessionWithLab('slurm', 'root')
  })
  afterAll(() => head?.cluster.stop())

  it('gives the job back when the launcher gets SIGKILL', async () => {
    await start(head, 'small.yaml')
    expect(await head.sh("squeue --noheader --format='%j %D'")).toBe('putnext-small 3\n')
    await killLauncher(head, 'small')
    await expectEnded(head, 'small', /the lab small ended at .*launcher/)
  })
})
