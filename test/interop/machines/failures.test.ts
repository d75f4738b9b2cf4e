/** Labs of three kernel hosts on three machines: two at once, networks that lose their frames, and sudden ends. */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { readJournal, summarize } from '../../../src/lab/state/journal.ts'
import { availableCpus } from '../../../src/stack/host/process/resource-limits.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { eventually } from '../../support/eventually.ts'
import type { TestAccount } from '../../support/machines/cluster.ts'
import { until } from '../../support/until.ts'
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
  write('talking.yaml', LAB.replace('a, b, c', 'a, b: { exec: [echo last words] }, c'))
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
  await head.untilEnded(lab)
  const { stdout, stderr } = await head.run(`putnext lab status ${lab}`)
  expect(stdout + stderr).toMatch(reason)
  await head.sh('putnext lab prune')
  expect(head.leftovers()).toEqual([])
}

describe.skipIf(withoutEngine('ssh') !== '')(
  titleWithSkipReason('on ssh, as an ordinary user', withoutEngine('ssh')),
  () => {
    let head: HeadSession
    beforeAll(async () => {
      head = await sessionWithLab('ssh', 'user')
      // Many real networks drop IP fragments. Every lab that starts here shows that the tunnels need none.
      head.cluster.machines[2]!.drop('fragments', 'ip frag-off & 0x3fff != 0')
    })
    afterAll(() => head?.cluster.stop())

    it('runs two labs with the same addresses at once, and one outlives the launcher of the other', async () => {
      // The second lab would share the first one's logins, if those became masters.
      const config = join(head.cluster.homeOf('user'), '.ssh/config')
      appendFileSync(config, 'ControlMaster auto\nControlPath ~/shared-%h\n')
      expect(await start(head, 'small.yaml')).toMatch(/m2 has \d+ CPUs?, .* at 198.51.100.12,.*round trip/s)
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

    it('carries, cuts, impairs and captures the pairs of stacks on other machines', async () => {
      const stacks = LAB.replace('a, b, c', 'a: { kind: stack }, b: { kind: stack }, c')
      writeFileSync(join(head.cluster.folder, 'stacks.yaml'), stacks)
      await start(head, 'stacks.yaml')
      const passes = (from: string, to: string) => head.exec(from, `ping -n -4 -c 1 -w 60 ${to}`)
      const fails = (from: string, to: string) => head.exec(from, `! ping -n -4 -c 1 -W 1 ${to}`)
      expect(await passes('a', 'c')).toContain('ttl=63')
      await head.sh(`python3 -c "print('x' * 3000000)" >sent`)
      const server = head.exec('a', 'nc -l 9000 </dev/null | cmp - sent')
      await head.exec('c', 'until nc -N a 9000 <sent; do sleep 0.2; done')
      await server
      for (const [fault, end] of [
        ['down a--b', 'up a--b'],
        ['down b--c', 'up b--c'],
        ['partition a b,c', 'heal'],
        ['kill b', 'start b'],
      ]) {
        await head.sh(`putnext lab fault ${fault}`)
        await fails('a', 'c')
        await head.sh(`putnext lab fault ${end}`)
        await passes('a', 'c')
      }
      const counter = async (node: string, name: string): Promise<number> =>
        Number(await head.exec(node, `nstat -asz ${name} | awk '/^${name}/ { print $2 }'`))
      const send = (from: string, to: string) => head.exec(from, `echo x | socat -u - UDP4-DATAGRAM:${to}:9`)
      for (const [link, from, to] of [
        ['a--b', 'a', 'b'],
        ['b--c', 'b', 'c'],
      ] as const) {
        await head.sh(`putnext lab fault down ${link} --from ${from}`)
        const [atSender, atOther] = [await counter(from, 'UdpNoPorts'), await counter(to, 'UdpNoPorts')]
        await send(from, to)
        await send(to, from)
        await until(async () => (await counter(from, 'UdpNoPorts')) > atSender, 'the other direction')
        expect(await counter(to, 'UdpNoPorts'), link).toBe(atOther)
        await head.sh(`putnext lab fault up ${link}`)
        await passes(from, to)
      }
      // Each of two links doubles the request and the reply. A later ping is answered after all copies.
      for (const link of ['a--b', 'b--c']) await head.sh(`putnext lab fault impair ${link} --duplicate 100%`)
      const before = await counter('c', 'IcmpInEchoReps')
      await head.exec('c', 'ping -n -4 -c 1 -W 60 a; ping -n -6 -c 1 -W 60 a')
      expect((await counter('c', 'IcmpInEchoReps')) - before).toBe(16)
      await head.sh('putnext lab fault reset')
      let isCaptured = false
      const capture = head.sh("putnext capture b --filter 'icmp' --count 1 -w b.pcapng")
      void capture.finally(() => (isCaptured = true)).catch(() => {})
      while (!isCaptured) await passes('a', 'c')
      await capture
      expect(await head.sh('tcpdump -nr - <b.pcapng')).toContain('ICMP echo')
      await head.sh('putnext lab down small')
      await head.untilClean()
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

    it('ends when a machine loses power, keeps its log, and the others clean up', async () => {
      await start(head, 'talking.yaml', SHORT_SILENCE)
      const copy = `/proc/${head.cluster.head.pid}/root${head.state}/small/fabric.logs/b.log`
      await until(() => existsSync(copy), "the copy of b's log")
      await head.cluster.machines[1]!.losePower()
      await head.untilEnded('small')
      expect(await head.sh('putnext lab logs b --follow')).toContain('last words')
      await expectEnded(head, 'small', /the lab small ended at .*\bm2\b/)
    })
  },
)

describe.skipIf(withoutEngine('slurm') !== '')(
  titleWithSkipReason('on Slurm, as root', withoutEngine('slurm')),
  () => {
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

    it("takes all CPUs of a batch job, keeps another job out, and explains its end by Slurm's warning", async () => {
      const script = `export PATH='$PATH' SLURM_CONF=$SLURM_CONF SRUN_CPUS_PER_TASK=1 SLURM_LABELIO=1
      putnext lab up small.yaml --on slurm --silence 120s --json >up.json; echo \\$SLURM_JOB_ID >job; exec sleep 3600`
      await head.sh(`sbatch --nodes=2 --ntasks-per-node=2 --export=NONE --nodelist=m1,m2 --wrap="${script}"`)
      await until(() => existsSync(join(head.cluster.folder, 'job')), 'the start of the lab')
      const job = (await head.sh('cat job')).trim()
      expect(JSON.parse(await head.sh('cat up.json')).result.grants).toMatchObject([
        { machine: 'm1', address: '198.51.100.11', cpus: Math.min(2, availableCpus()) },
        { machine: 'm2', address: '198.51.100.12' },
      ])
      const onM1 = (command: string) =>
        head.run(`srun --jobid=${job} --overlap -N1 -n1 -w m1 ${command} 2>&1`)
      expect((await onM1('putnext lab status')).stdout).toMatch(/^m2 +198.51.100.12 +\d/m)
      for (const words of ['lab down small', 'lab exec a -- true'])
        expect((await onM1(`env SLURM_JOB_ID=999 putnext ${words}`)).stdout).toContain(
          `belongs to the Slurm job ${job}`,
        )
      await head.sh(`scancel --signal=USR1 ${job}`)
      const note = `/proc/${head.cluster.machines[0]!.pid}/root${head.state}/.ended-small`
      await eventually(() => (existsSync(note) ? readFileSync(note, 'utf8') : '')).toContain(
        'the lab got SIGUSR1',
      )
    })
  },
)
