/** Routes in namespaces, through the command: the lab's own, a user's, and those of FRR and BIRD. */
import { execFile } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { pingAllPairs } from '../../src/lab/inspect/all-pairs.ts'
import { isHealthy } from '../../src/lab/inspect/health-problems.ts'
import { labStatus } from '../../src/lab/inspect/status.ts'
import { installRoutes } from '../../src/lab/netns/kernel-routes.ts'
import { setLink, setPartition } from '../../src/lab/netns/link-faults.ts'
import { setOutage, stopRouter } from '../../src/lab/netns/router-state.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { markedProcesses } from '../../src/lab/state/marks.ts'
import { PortCongestion } from '../../src/stack/host/netlink/port-congestion.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { ROUTE_COMMAND } from '../../src/tools/cli/route/route-commands.ts'
import { runLine } from '../support/cli/run-line.ts'
import { HANG_S, until } from '../support/until.ts'
import { run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const EXAMPLES = fileURLToPath(new URL('../../docs/examples/labs/', import.meta.url))
const reason =
  missing('shim', 'packet', 'namespaces', 'tun', 'ip') || (existsSync(CLI) ? '' : 'dist is not built')
const noFrr = existsSync('/usr/lib/frr/ospfd') && findProgram(['iperf3']) ? '' : 'no frr or iperf3'
const noBird = existsSync('/usr/sbin/bird') ? '' : 'no bird2'

describe.skipIf(reason !== '').concurrent(titleWithSkipReason('routes in namespaces', reason), () => {
  const state = reason === '' ? temporaryState() : { path: '', remove: () => {} }
  const env = { ...process.env, PUTNEXT_STATE_DIR: state.path }
  const putnext = async (line: string, ...more: string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, [CLI, ...line.split(' '), ...more], { env })).stdout
  const route = (line: string) => runLine({ commands: [ROUTE_COMMAND], groups: [] }, `route ${line}`, { env })
  const ip = (line: string): string => run('ip', ['-n', ...line.split(' ')]).text
  const way = async (node: string, to: string): Promise<string | undefined> =>
    JSON.parse((await route(`${node} get ${to} --json`)).stdout).result?.routes.at(-1).interface
  const slowly = (condition: () => Promise<boolean> | boolean, what: string): Promise<void> =>
    until(async () => (await condition()) || new Promise(resolve => setTimeout(resolve, 50, false)), what)
  const takes = (node: string, to: string, link: string): Promise<void> =>
    slowly(async () => (await way(node, to)) === link, `${node} to ${to} by ${link}`)

  async function up(name: string, text: string, ...more: string[]): Promise<RunningLab> {
    const file = join(state.path, `${name}.yaml`)
    writeFileSync(file, `version: 1\nname: ${name}\n${text}`)
    await putnext('lab up', file, ...more)
    return new RunningLab(FEATURES, name, shim!, state.path)
  }

  function setAll(lab: RunningLab, state: 'up' | 'down'): void {
    for (const { name } of lab.topology.links) setLink(lab, name, state)
  }

  afterAll(async () => {
    await putnext('lab prune --all')
    state.remove()
  })

  it.each([
    ['fixed', ''],
    ['moving', 'routing: shortest'],
  ])("multipath: the kernel's %s routes lose and regain each next hop", async (name, routing) => {
    const nodes = 'defaults: {node: {kind: linux}}\nnodes: {a: , b: }'
    const links = 'links: [a:x -- b:x, a:y -- b:y, a:z -- b:z]'
    const lab = await up(name, `multipath: true\n${routing}\n${nodes}\n${links}`)
    const set = (state: 'up' | 'down', ...indexes: number[]): void => {
      for (const i of indexes) setLink(lab, lab.topology.links[i]!.name, state)
    }
    const uses = async (devices: string): Promise<void> => {
      for (const address of lab.topology.nodes[1]!.addresses) {
        const hops = () => lab.links('a', control => control.routes(address.split('/')[0]))
        const usable = () => hops().flatMap(({ usable, device }) => (usable ? device : []))
        await slowly(() => usable().sort().join('') === devices, `${address} by ${devices}`)
      }
    }
    await uses('xyz')
    set('down', 0)
    await uses('yz')
    set('down', 1, 2)
    set('up', 1)
    await uses('y')
    set('up', 0, 2)
    await uses('xyz')
  })

  it.skipIf(noFrr !== '')(
    titleWithSkipReason('FRR: a download goes on when the main link is cut', noFrr),
    async () => {
      const left = (): string[] => (existsSync('/var/tmp/frr') ? readdirSync('/var/tmp/frr') : [])
      const before = left()
      await putnext('lab up', join(EXAMPLES, 'two-sites.yaml'))
      await takes('two-sites/rb', 'pc', 'main')
      const received = (link: string): number =>
        JSON.parse(ip(`two-sites-ra -s -j link show ${link}`))[0].stats64.rx.bytes
      const download = putnext('lab exec two-sites/pc -- iperf3 -c web -R -t 600').catch(() => {})
      await slowly(() => received('main') > 300_000, 'the download')
      await putnext('lab fault down two-sites/main')
      await slowly(() => received('mobile') > 500_000, 'the download over the mobile link')
      expect((await route('two-sites/rb get pc')).stdout).toMatch(/10.1.0.0\/24 .* mobile +20 +ospf/)
      expect(left()).toEqual(before)
      await putnext('lab down two-sites')
      await download
    },
  )

  it.skipIf(noBird !== '')(titleWithSkipReason('BIRD finds the second way', noBird), async () => {
    await putnext('lab up', join(EXAMPLES, 'bird.yaml'))
    await takes('bird/ra', 'b', 'main')
    await putnext('lab fault down bird/ra:main')
    await takes('bird/ra', 'b', 'backup')
    await takes('bird/rb', 'a', 'backup')
    await putnext('ping bird/a 10.2.0.10 -c 1 -W 60s')
    expect(ip('bird-ra route show proto 80')).toBe('')
  })

  it.for([false, true])('"shortest" goes around faults, with ethernet: %s', async ethernet => {
    const name = `ring-${ethernet}`
    const file = (cost: number): string => `ethernet: ${ethernet}
routing: { mode: shortest, delay: 10ms }
nodes: { a: { processors: 2, services: [echo] }, b: , c: { kind: linux } }
links: [a:near -- b, b -- c:near, { endpoints: ["a:far", "c:far"], cost: ${cost} }]`
    const lab = await up(name, file(5))
    const both = async (link: string): Promise<void> => {
      for (const to of ['c', 'fd77:3::2']) await takes(`${name}/a`, to, link)
      for (const to of ['a', 'fd77:1::2']) await takes(`${name}/c`, to, link)
    }
    const allAnswer = () => until(async () => (await pingAllPairs(lab)).every(({ isReached }) => isReached))
    await both('near')
    expect((await route(`${name}/a add 10.9.0.0/16 --via b`)).code).toBe(0)
    expect((await route(`${name}/a add 10.9.0.0/16 --via c`)).stderr).toContain('another --metric')
    for (const from of ['b', undefined]) {
      setLink(lab, 'a--b', 'down', from)
      await both('far')
      await takes(`${name}/b`, 'a', 'eth1')
      await allAnswer()
      // Connections spread over both processors, and each needs the new route to answer.
      const connect = 'for i in {1..16}; do : </dev/tcp/10.77.1.2/7 || exit; done'
      expect(run('ip', ['netns', 'exec', `${name}-c`, 'bash', '-c', connect]).code).toBe(0)
      setLink(lab, 'a--b', 'up')
      await both('near')
    }
    expect(await way(`${name}/a`, '10.9.1.1')).toBe('near')
    await route(`${name}/a remove 10.9.0.0/16`)
    expect(await route(`${name}/a get 10.9.1.1`)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('no route'),
    })
    setPartition(lab, [['b']])
    await both('far')
    await putnext(`lab fault restart ${name}/a`)
    expect(await way(`${name}/a`, 'c')).toBe('far')
    setPartition(lab, null)
    await both('near')
    await allAnswer()
    await putnext(`lab fault kill ${name}/b`)
    await both('far')
    await putnext(`lab fault start ${name}/b`)
    await both('near')
    setLink(lab, 'b--c', 'down')
    await both('far')
    await stopRouter(lab.directory)
    expect(isHealthy(await labStatus(lab))).toBe(false)
    await putnext(`lab fault reset --lab ${name}`)
    await both('near')
    const { pid } = lab.process('a')!
    await up(name, file(1), '--reconfigure')
    await both('far')
    setLink(lab, 'a--c', 'down')
    await both('near')
    expect(lab.process('a')!.pid).toBe(pid)
    await putnext(`lab down ${name}`)
    expect(markedProcesses(lab.site.mark)).toEqual([])
  })

  it('a host with IPv6 turned off takes one-way cuts and new links', async () => {
    const nodes = 'nodes: { h1..2: { kind: linux, sysctls: { net.ipv6.conf.all.disable_ipv6: 1 } } }'
    const lab = await up('four', `${nodes}\nlinks: [{endpoints: [h1, h2], cost: 2}]`)
    setLink(lab, 'h1--h2', 'down', 'h1')
    await up('four', `${nodes}\nlinks: [{endpoints: [h1, h2], cost: 2}, h1 -- h2]`, '--reconfigure')
    expect([await way('four/h1', 'h2'), ip('four-h1 -6 address')]).toEqual(['eth1', ''])
  })

  it("a partition and a one-way cut end separately, and leave a host's routes and queueing discipline", async () => {
    const lab = await up('qdisc', 'nodes: { h1..2: { kind: linux } }\nlinks: [h1 -- h2]')
    const tc = (line: string): string => run('tc', ['-n', 'qdisc-h1', ...line.split(' ')]).text
    const answers = (seconds: number): boolean =>
      run('ip', `netns exec qdisc-h1 ping -c 1 -W ${seconds} 10.77.2.2`.split(' ')).code === 0
    expect(tc('qdisc add dev eth0 root pfifo limit 77')).toBe('')
    const routes = ip('qdisc-h1 route')
    setLink(lab, 'h1--h2', 'down', 'h1')
    setPartition(lab, [['h1']])
    expect(ip('qdisc-h1 route')).toBe(routes)
    setPartition(lab, null)
    expect(answers(0.2)).toBe(false)
    setPartition(lab, [['h1']])
    setLink(lab, 'h1--h2', 'up')
    expect(answers(0.2)).toBe(false)
    setPartition(lab, null)
    expect(answers(HANG_S)).toBe(true)
    expect(tc('qdisc show dev eth0')).toContain('limit 77p')
    expect(ip('qdisc-h1 neigh show nud permanent')).toBe('')
  })

  it('a lab of 0.3.0 is refused, although it has no stack to ask', async () => {
    const file = 'nodes: { h1..2: { kind: linux } }\nlinks: [h1 -- h2]'
    const { journal, path } = (await up('old', file)).directory
    rmSync(`${path}/.origin`)
    writeFileSync(journal, readFileSync(journal, 'utf8').replace(/"version":\d+,/, ''))
    await expect(putnext('lab fault impair old/h1--h2 --delay 1ms')).rejects.toThrow('too old')
    await expect(up('old', file, '--reconfigure')).rejects.toThrow('too old')
  })

  it.for([false, true])(
    'a link that comes up after the rerouting gets its routes, multipath: %s',
    async multipath => {
      const name = `race-${multipath}`
      const links = 'links: [h1 -- h2, { endpoints: [h1, h2], cost: 2 }]'
      const lab = await up(
        name,
        `multipath: ${multipath}\nrouting: shortest\nnodes: { h1..2: { kind: linux } }\n${links}`,
      )
      await stopRouter(lab.directory)
      const plan = (...down: string[]): void => setOutage(lab.directory, { down, partition: null, dead: [] })
      const first = ip(`${name}-h1 route`)
      setLink(lab, 'h1--h2', 'down')
      plan('h1--h2')
      installRoutes(lab, 'h1')
      expect(await way(`${name}/h1`, 'h2')).toBe('eth1')
      plan()
      expect((await labStatus(lab)).routeDifferences).toMatchObject([
        { node: 'h1', surplus: expect.arrayContaining(['10.77.2.2/32']) },
      ])
      installRoutes(lab, 'h1')
      setLink(lab, 'h1--h2', 'up')
      expect(ip(`${name}-h1 route`).replaceAll(' linkdown', '')).toBe(first)
    },
  )

  it.for(['', 'routing: { mode: shortest, delay: 0ms }'])(
    "status shows a lost route, and reset restores it beside a user's: %s",
    async routing => {
      const name = `lost-${routing.length}`
      const nodes =
        'nodes: { s: , h: { kind: linux, exec: [ip -6 route del fd77:3::2] }, x: { kind: linux }, y: }'
      const lab = await up(name, `${routing}\n${nodes}\nlinks: [s -- h, h -- x, x -- y, s -- x]`)
      expect((await labStatus(lab)).routeDifferences).toBeUndefined()
      // The lab's route to y leaves by eth1.
      expect(ip(`${name}-h route replace 10.77.4.0/24 via 10.76.0.1 proto static`)).toBe('')
      const tables = async () => [
        ip(`${name}-h route`).replaceAll(' linkdown', ''),
        ip(`${name}-h -6 route show fd77:3::2`),
        (await route(`${name}/s`)).stdout.split('\n').sort(),
      ]
      const before = await tables()
      ip(`${name}-h route del 10.77.3.2`)
      await route(`${name}/s remove 10.77.4.0/24`)
      expect(await putnext(`lab status ${name}`)).toMatch(
        /differs from its file.*\n {2}s lacks the lab's route to 10.77.4.0\/24\n {2}h lacks the lab's route to 10.77.3.2\/32\n/,
      )
      for (const link of ['s--h', 'h--x', 's--x']) await putnext(`lab fault cut ${name}/${link}`)
      await putnext(`lab fault reset --lab ${name}`)
      expect(await tables()).toEqual(before)
      expect((await labStatus(lab)).routeDifferences).toBeUndefined()
    },
  )

  it('a route with several next hops comes back hop by hop', async () => {
    const lab = await up('hops', 'nodes: { a: { kind: linux }, b: { kind: linux } }\nlinks: [a -- b, a -- b]')
    const byHand = [
      '10.9.0.0/16 nexthop via 10.76.0.2 weight 3 nexthop via 10.76.0.6',
      '10.9.0.0/16 table 700 nexthop via 10.76.0.2 nexthop via 10.76.0.6',
      'fd09::/64 nexthop via fd76:1::2 nexthop via fd76:2::2',
    ]
    expect(byHand.map(words => ip(`hops-a route add ${words}`)).join('')).toBe('')
    const shown = (): string[] =>
      ['route show 10.9.0.0/16', 'route show table 700', '-6 route show fd09::/64'].map(words =>
        ip(`hops-a ${words}`).replaceAll(' linkdown', ''),
      )
    const devices = (): unknown[] => shown().map(text => text.match(/eth\d/g)?.join())
    const before = shown()
    setAll(lab, 'down')
    setAll(lab, 'up')
    expect(shown()).toEqual(before)
    for (const link of ['a--b', 'a--b-2']) setLink(lab, link, 'down')
    setLink(lab, 'a--b', 'up')
    expect(devices()).toEqual(['eth0', 'eth0', 'eth0'])
    setLink(lab, 'a--b', 'down')
    setLink(lab, 'a--b-2', 'up')
    expect(devices()).toEqual(['eth1', 'eth1', 'eth1'])
    ip('hops-a route replace blackhole 10.9.0.0/16 table 700')
    setLink(lab, 'a--b', 'up')
    expect(shown()).toEqual([before[0], expect.stringContaining('blackhole'), before[2]])
    await putnext('lab fault kill hops/a')
    setAll(lab, 'down')
    setAll(lab, 'up')
    expect(devices()).toEqual(['eth0,eth1', undefined, 'eth0,eth1'])
  })

  it('objects of ip nexthop come back with their routes, unless they were changed meanwhile', async () => {
    const lab = await up('nhid', 'nodes: { a: { kind: linux }, b: { kind: linux } }\nlinks: [b -- a, a -- b]')
    const byHand = [
      'nexthop add id 1 via 10.76.0.1 dev eth0',
      'nexthop add id 2 via 10.76.0.6 dev eth1',
      'nexthop add id 3 group 1,3/2',
      'nexthop add id 4 group 1/2 type resilient buckets 8',
      'nexthop add id 6 via fd76:1::1 dev eth0',
      'route add 10.8.0.0/16 nhid 1 proto static',
      'route add 10.9.0.0/16 nhid 3 table 700',
      'route add fd09::/64 nhid 6',
    ]
    expect(byHand.map(words => ip(`nhid-a ${words}`)).join('')).toBe('')
    const shown = (): string =>
      ['nexthop', 'route show 10.8.0.0/16', 'route show table 700', '-6 route show fd09::/64']
        .map(words => ip(`nhid-a ${words}`).replace(/ linkdown| unbalanced_time \S+/g, ''))
        .join('\n')
    const before = shown()
    setAll(lab, 'down')
    expect(ip('nhid-a nexthop')).toBe('')
    setAll(lab, 'up')
    expect(shown()).toBe(before)
    for (const link of ['b--a', 'a--b']) setLink(lab, link, 'down')
    setLink(lab, 'a--b', 'up')
    expect(ip('nhid-a route show table 700')).toContain('10.9.0.0/16 nhid 3 via 10.76.0.6')
    ip('nhid-a nexthop del id 4')
    setLink(lab, 'b--a', 'up')
    expect(shown()).toBe(before.replace(/id 4 .*\n/, ''))
    await putnext('lab fault kill nhid/a')
    setAll(lab, 'down')
    setAll(lab, 'up')
    expect(ip('nhid-a route show 10.8.0.0/16')).toContain('nhid 1')
  })

  it("a test's congestion control applies to its port alone, follows the route, and leaves nothing", async () => {
    const lab = await up('ctl', 'nodes: { a: { kind: linux }, b: { kind: linux } }\nlinks: [a -- b, a -- b]')
    for (const [family, address, other] of [
      ['-4', '10.77.2.2', '10.76.0.6'],
      ['-6', 'fd77:2::2', 'fd76:2::2'],
    ] as const) {
      const routeTo = (port: number): string => ip(`ctl-a route get ${address} ipproto tcp dport ${port}`)
      const choice = new PortCongestion(address, 5201, 'reno')
      lab.links('a', control => choice.apply(control))
      expect(routeTo(5201)).toMatch(/eth0.*congctl reno/s)
      expect(routeTo(5202)).not.toContain('congctl')
      ip(`ctl-a route replace ${address} via ${other} mtu 1400`)
      lab.links('a', control => choice.apply(control))
      expect(routeTo(5201)).toMatch(/eth1.*mtu 1400.*congctl reno/s)
      lab.links('a', control => choice.release(control))
      expect(routeTo(5201)).not.toContain('congctl')
      lab.links('a', control => choice.remove(control))
      expect(ip(`ctl-a ${family} rule`) + ip(`ctl-a ${family} route show table all`)).not.toMatch(
        /5201|congctl/,
      )
    }
  })

  it('a fault touches only its link, whose routes come back as they were', async () => {
    const file = (routes: string): string =>
      `nodes: { a: { kind: linux, routes: [${routes}] }, h1..3: { kind: linux } }\nlinks: [a -- h1, h1 -- h2, h2 -- h3, a -- h1]`
    const lab = await up('own', file('{to: default, link: eth0}, {to: default, link: eth1, metric: 5}'))
    const byHand = [
      'own-a route add 10.8.0.0/16 via 10.76.0.2 mtu 1300 table 7',
      'own-a route add fd08::/64 via fd76:1::2',
      'own-a route del 10.77.3.2',
      'own-h2 route replace blackhole 10.77.1.2',
      'own-h3 link set eth0 down',
    ]
    expect(byHand.map(ip).join('')).toBe('')
    const tables = (): string[] =>
      ['a', 'h2', 'h3']
        .flatMap(node => ip(`own-${node} route show table all`).replaceAll(' linkdown', '').split('\n'))
        .filter(line => /via|blackhole/.test(line))
        .sort()
    const before = tables()
    const defaults = () => Promise.all(['10.9.0.1', 'fd09::1'].map(to => way('own/a', to)))
    expect(await defaults()).toEqual(['eth0', 'eth0'])
    setLink(lab, 'a--h1', 'down')
    expect(await defaults()).toEqual(['eth1', 'eth1'])
    setPartition(lab, [['a']])
    setLink(lab, 'a--h1', 'up')
    setPartition(lab, null)
    expect(tables()).toEqual(before)
    await up('own', file('{to: "::/0", link: eth1}'), '--reconfigure')
    expect(await defaults()).toEqual([undefined, 'eth1'])
    await route('own/a add ::/0 --link eth0 --metric 5')
    expect(await defaults()).toEqual([undefined, 'eth1'])
    expect((await route('own/a remove ::/0 --metric 5')).code).toBe(0)
    ip('own-a route add 10.7.0.0/16 nexthop via 10.76.0.2 nexthop via 10.76.0.14')
    expect((await route('own/a')).stdout).toMatch(
      /10.7.0.0\/16 +10.76.0.2 +eth0 .*\n.*10.76.0.14 +eth1[\s\S]*fd08::/,
    )
  })
})
