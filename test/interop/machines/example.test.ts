/** The example machines.yaml on three machines, started by real ssh and real Slurm. The cases share one lab, in order. */
import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ControlClient } from '../../../src/node/control/client.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { ROOT } from '../../project/tree.ts'
import type { TestAccount } from '../../support/machines/cluster.ts'
import { processesOn } from '../../support/machines/leftovers.ts'
import { RUN_SEED } from '../../support/seed.ts'
import { until } from '../../support/until.ts'
import { HeadSession, type TestEngine, withoutEngine } from './session.ts'

const NOISE = `import random, sys; sys.stdout.buffer.write(random.Random(${RUN_SEED}).randbytes(300000))`

/** Six nodes ping five others, by IPv4 and IPv6. */
const PINGS = 60
/** A ping that waits as long as a busy machine needs. */
const PING = 'ping -n -c 1 -W 60'
/** Checks the certificate of the stack `$node`, and that its echo service returns the file `sent`. */
const ECHO_OVER_TLS =
  'socat -t 100 - OPENSSL:$node:7,cafile=root.crt,cert=alice.crt,key=alice.key <sent | cmp - sent'

interface LabStatus {
  readonly condition: string
  readonly nodes: { name: string; state: string; healthy: boolean; addresses: string[] }[]
  readonly links: { name: string; state: string }[]
}

const statusOf = async (head: HeadSession): Promise<LabStatus> =>
  (await head.json<{ labs: LabStatus[] }>('lab status machines')).labs[0]!

async function sessionWithExample(engine: TestEngine, account: TestAccount): Promise<HeadSession> {
  const head = await HeadSession.start(engine, account)
  copyFileSync(join(ROOT, 'docs/examples/labs/machines.yaml'), join(head.cluster.folder, 'machines.yaml'))
  return head
}

/** Everything that must not depend on the number of machines. */
async function networkOf(head: HeadSession): Promise<unknown> {
  const { nodes, links } = await statusOf(head)
  const kernels: string[] = []
  for (const node of ['h1', 'n2', 'h3']) {
    const text = await head.exec(
      node,
      `ip -brief address show scope global | sed 's/@if[0-9]*//' | tr -s ' ' | sort
      ip route | sort; ip -6 route | sort; grep . /sys/class/net/*/mtu /etc/hosts`,
    )
    kernels.push(text)
  }
  const addresses = nodes.map(({ name, addresses, healthy }) => ({ name, addresses, healthy }))
  return { addresses, links, kernels, reach: await head.reach('machines') }
}

/** The cases that run on every engine. */
function carriesTraffic(session: () => HeadSession): void {
  it('runs one stack on each machine, and none on the head', () => {
    const stacks = session().cluster.all.map(machine =>
      [...processesOn(machine).values()].flatMap(command => command.match(/\bn\d(?=\.(?:json|yaml))/) ?? []),
    )
    expect(stacks).toEqual([[], ['n1'], ['n2'], ['n3']])
  })

  it('gives programs the Node and the Putnext that started the lab', async () => {
    const said = await session().exec('h1', 'node -p process.execPath; putnext --version')
    expect(said).toBe(`${process.execPath}\n${await session().sh('putnext --version')}`)
  })

  it('carries TCP between kernels, and from a kernel to stacks that have certificates of one CA', async () => {
    const head = session()
    await head.sh(`putnext ca issue person alice --lab machines; python3 -c "${NOISE}" >sent`)
    await head.exec('h2', `for node in n1 n2 n3; do ${ECHO_OVER_TLS}; done`)
    const server = head.exec('h3', 'nc -l 9000 </dev/null >received')
    await head.exec('h2', 'until nc -N h3 9000 <sent; do sleep 0.2; done')
    await server
    await head.sh('cmp sent received')
  })

  it('keeps a replicated store through a partition that splits both a machine and the segment', async () => {
    const head = session()
    await head.sh('putnext cluster found n1 n2 n3; putnext kv put n3 colour green')
    await head.sh('putnext lab fault partition n1,n2 n3,h1,h2,h3')
    const isInMajority = (node: string): boolean => ['n1', 'n2'].includes(node)
    const rows = await head.reach('machines')
    expect(rows).toHaveLength(PINGS)
    expect(rows.filter(row => row.isReached !== (isInMajority(row.from) === isInMajority(row.to)))).toEqual(
      [],
    )
    await until(async () => (await head.run('putnext kv put n1 colour blue')).code === 0, 'a leader')
    await head.sh('putnext lab fault heal')
    let read = { code: null as number | null, stdout: '' }
    await until(async () => {
      read = await head.run('putnext kv get n3 colour')
      return read.code === 0
    }, 'the return of n3')
    expect(read.stdout).toBe('blue\n')
  })
}

describe.skipIf(withoutEngine('ssh') !== '')(
  titleWithSkipReason('on ssh, as root', withoutEngine('ssh')),
  () => {
    let head: HeadSession
    let onOneMachine: unknown

    beforeAll(async () => {
      head = await sessionWithExample('ssh', 'root')
      await head.sh('putnext lab up machines.yaml')
      onOneMachine = await networkOf(head)
      await head.sh('putnext lab down machines; rm -r machines-data; umount /run/netns; rmdir /run/netns')
      const started = await head.up('machines.yaml')
      expect(started.code, started.stderr).toBe(0)
    })
    afterAll(() => head?.cluster.stop())

    it('has the same addresses, routes and reachability as on one machine', async () => {
      expect(onOneMachine).toHaveProperty(
        'reach',
        Array(PINGS).fill(expect.objectContaining({ isReached: true })),
      )
      expect(await networkOf(head)).toEqual(onOneMachine)
    })

    carriesTraffic(() => head)

    it('carries packets of the full MTU whole, though the LAN has only 1,500 bytes', async () => {
      const said = await head.exec(
        'h2',
        `${PING} -M do -s 8972 h3 -4; ${PING} -M do -s 8952 h3 -6; ${PING} -M do -s 1472 n2 -4
      ! ${PING} -M do -s 8973 h3 -4 2>&1`,
      )
      expect(said.match(/^\d+(?= bytes from)/gm)).toEqual(['8980', '8960', '1480'])
      expect(said).toMatch(/message too long, mtu=9000/i)
    })

    it('impairs each packet once', async () => {
      const roundTrip = await head.exec('h1', `${PING} -4 h2`)
      expect(Number(/time=([\d.]+)/.exec(roundTrip)![1])).toBeGreaterThan(39)
      // A second delay cannot be told from a busy machine, but a second duplication can be counted.
      await head.sh('putnext lab fault impair h1--h2 --keep --duplicate 100%')
      const count = "nstat -asz IcmpInEchoReps | awk '/^Icmp/ { print $2 }'"
      const replies = await head.exec(
        'h1',
        `before=$(${count}); ${PING} -4 h2 >/dev/null
      # Links keep the order, so all copies have arrived when a later ping is answered.
      ${PING} -6 h2 >/dev/null; echo $(($(${count}) - before))`,
      )
      expect(replies).toBe('4\n')
      await head.sh('putnext lab fault reset')
    })

    it('takes the carrier from both ends of a link that is cut, and gives it back', async () => {
      const untilState = (node: string, test: string): Promise<string> =>
        head.exec(node, `until [ "$(cat /sys/class/net/jumbo/operstate)" ${test} up ]; do sleep 0.1; done`)
      await head.sh('putnext lab fault down h2--h3')
      for (const node of ['h2', 'h3']) await untilState(node, '!=')
      const { links } = await statusOf(head)
      expect(links.filter(({ state }) => state !== 'up')).toMatchObject([{ name: 'h2--h3', state: 'down' }])
      await head.sh('putnext lab fault up h2--h3')
      await untilState('h3', '=')
      await head.exec('h2', 'ping -c 1 -w 60 h3')
      // A program's own change reaches the other end, as on a veth.
      await head.exec('h2', 'ip link set jumbo down')
      await untilState('h3', '!=')
    })

    it('plumbs, pings from and captures at stacks on other machines', async () => {
      await head.sh('putnext plumb n2 push eth0 null')
      expect(await head.sh('putnext plumb n2')).toContain('null')
      expect((await head.run('putnext plumb machines/fabric')).stderr).toContain(
        'each machine of the lab has',
      )
      const capture = head.sh("putnext capture n2 --filter 'icmp and src 10.77.5.2' --count 1 -w n2.pcapng")
      let isCaptured = false
      void capture.finally(() => (isCaptured = true)).catch(() => {})
      while (!isCaptured) await head.sh('putnext ping n3 10.77.3.2 --count 1 --timeout 60s')
      await capture
      expect(await head.sh('tcpdump -nr - <n2.pcapng')).toContain('10.77.5.2 > 10.77.3.2: ICMP echo request')
    })

    it("lists a kernel's connection to another machine, and captures there", async () => {
      const said = await head.sh(`putnext lab exec h1 -- nc -l 9001 </dev/null >/dev/null & server=$!
      putnext lab exec h2 -- sh -c 'until while echo; do sleep 0.1; done | nc h1 9001; do sleep 0.2; done' </dev/null & client=$!
      putnext capture h2 --filter 'tcp port 9001' --count 1 -w h2.pcapng
      until putnext connections h1 | grep -q '^ESTABLISHED .*:9001 '; do kill -0 $server; done
      kill $client $server; wait
      tcpdump -nr - <h2.pcapng`)
      expect(said).toMatch(/\.9001[: ].*Flags/)
    })

    it('records all machines on one clock, and each fault once', async () => {
      await head.sh(`putnext lab record machines -o lab.jsonl 2>record.log & recorder=$!
      until grep -q recording record.log; do kill -0 $recorder; sleep 0.2; done
      putnext lab fault impair h1--h2 --delay 1ms
      has() { grep -q "^{.type.:.$1.*$2" lab.jsonl; }
      until has fault impair && has packet n1 && has packet n2 && has packet n3; do kill -0 $recorder; sleep 0.2; done
      kill $recorder; wait $recorder || true`)
      const lines = readFileSync(join(head.cluster.folder, 'lab.jsonl'), 'utf8').trimEnd().split('\n')
      const [{ outline }, ...entries] = lines.map(line => JSON.parse(line))
      expect(outline.nodes).toMatchObject(['m1', 'm1', 'm2', 'm2', 'm3', 'm3'].map(machine => ({ machine })))
      expect(entries.filter(({ action }) => action === 'impair')).toHaveLength(1)
      // The clocks of the machines are 10,000 s apart.
      const seconds = entries.map(({ us }) => us / 1e6).toSorted((a, b) => a - b)
      expect(seconds.at(-1)! - seconds[0]!).toBeLessThan(5_000)
    })

    it('records the frames that the real network loses, and warns of them', async () => {
      const m2 = head.cluster.machines[1]!
      // The pings below give datagrams of this size. The relays' reports are smaller, and must pass.
      m2.drop('lossy', 'udp length 700-900')
      await head.sh(`putnext lab record machines -o lossy.jsonl 2>lossy.log & recorder=$!
      until grep -q 'machine m2 lose frames' lossy.jsonl; do
        kill -0 $recorder; putnext lab exec h1 -- ping -4 -c 3 -i 0.1 -W 0.1 -s 700 h2 || true
      done
      kill $recorder; wait $recorder || true`)
      m2.sh('nft delete table lossy')
      const lines = readFileSync(join(head.cluster.folder, 'lossy.jsonl'), 'utf8').trimEnd().split('\n')
      const losses = lines.map(line => JSON.parse(line)).filter(({ type }) => type === 'tunnel')
      expect(losses.find(({ machine }) => machine === 'm2')?.lost).toBeGreaterThan(0)
    })

    it('kills and starts a stack, which gets a certificate from the same CA', async () => {
      const client = new ControlClient(`/proc/${head.cluster.head.pid}/root${head.state}/machines/n2.sock`)
      expect(await client.isRunning()).toBe(true)
      await head.sh('putnext lab fault kill n2')
      expect(await client.isRunning()).toBe(false)
      const { nodes } = await statusOf(head)
      expect(nodes.filter(({ healthy }) => !healthy).map(({ name }) => name)).toContain('n2')
      await head.sh('putnext lab fault start n2')
      expect(await head.sh('putnext lab logs n2')).toContain('n2')
      await head.exec('h1', `node=n2; ${ECHO_OVER_TLS}`)
    })

    it('leaves nothing after lab down', async () => {
      expect(head.leftovers().filter(line => line.startsWith('m3: namespace'))).not.toEqual([])
      await head.sh('putnext lab down machines')
      await head.untilClean()
    })
  },
)

describe.skipIf(withoutEngine('slurm') !== '')(
  titleWithSkipReason('on Slurm, as an ordinary user', withoutEngine('slurm')),
  () => {
    let head: HeadSession

    beforeAll(async () => {
      head = await sessionWithExample('slurm', 'user')
      const started = await head.up('machines.yaml')
      expect(started.code, started.stderr).toBe(0)
    })
    afterAll(() => head?.cluster.stop())

    carriesTraffic(() => head)

    it('ends with a message after scancel, and leaves nothing else', async () => {
      await head.sh('scancel --name=putnext-machines')
      await head.untilEnded('machines')
      expect(await head.sh('putnext lab logs machines/n2')).toContain('n2')
      const { stdout, stderr } = await head.run('putnext lab status machines')
      expect(stdout + stderr).toContain('the lab machines ended at')
      await head.run('putnext lab down machines')
      expect(head.leftovers()).toEqual([])
    })
  },
)
