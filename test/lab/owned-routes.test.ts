/** A protocol's routes, blackholes and IPv4 through IPv6 next hops in namespaces, with Linux's programs and routers. */
import { execFile } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, describe, expect, it } from 'vitest'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { ROUTE_COMMAND } from '../../src/tools/cli/route/route-commands.ts'
import { runLine } from '../support/cli/run-line.ts'
import { HANG_S } from '../support/until.ts'
import { run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason =
  missing('shim', 'packet', 'namespaces', 'tun', 'ip') ||
  (existsSync(CLI) ? '' : 'dist is not built') ||
  (findProgram(['ping']) ? '' : 'no ping')

const PROTOCOL = `import { defineProtocol } from 'putnext/transport'
export default defineProtocol({ name: 'fixed', over: { udp: 700 }, start(port) {
  port.addRoute({ to: '10.2.0.0/24', via: 'fd76:1::2', link: 'eth0', metric: 20 })
  port.addRoute({ to: '10.2.0.0/16', type: 'blackhole' })
  return { input() {} }
} })`

/** The stack s and Linux's router r reach each other's networks through the IPv6 addresses of the first link. */
const LAB = `version: 1
name: owned
ethernet: true
routing: none
modules: [./fixed.mjs]
nodes:
  s: { routes: [{ to: 10.3.0.0/16, type: blackhole }] }
  r: { kind: linux, routes: [{ to: 10.0.0.0/8, via: "fd76:1::1" }, { to: default, type: blackhole }] }
  a: { kind: linux, addresses: [10.1.0.2/24], routes: [{ to: default, via: s }] }
  b: { kind: linux, addresses: [10.2.0.2/24], routes: [{ to: default, via: r }] }
links: [s -- r, a -- s, r -- b]
`

describe.skipIf(reason !== '')(titleWithSkipReason("a protocol's routes in namespaces", reason), () => {
  const state = reason === '' ? temporaryState() : { path: '', remove: () => {} }
  const env = { ...process.env, PUTNEXT_STATE_DIR: state.path }
  const putnext = (line: string): Promise<string> =>
    new Promise(resolve =>
      execFile(process.execPath, [CLI, ...line.split(' ')], { env }, (_, out, error) => resolve(out + error)),
    )
  const route = async (line: string): Promise<string> => {
    const { stdout, stderr } = await runLine(
      { commands: [ROUTE_COMMAND], groups: [] },
      `route owned/${line}`,
      { env },
    )
    return stdout + stderr
  }
  const inside = (node: string, line: string): string =>
    run('ip', ['netns', 'exec', `owned-${node}`, ...line.split(' ')]).text
  const ping = (node: string, line: string): string => inside(node, `ping -n -c 1 -W ${HANG_S} ${line}`)

  afterAll(async () => {
    await putnext('lab prune --all')
    state.remove()
  })

  it('carry the packets of Linux, which has the same kinds of routes', async () => {
    writeFileSync(join(state.path, 'fixed.mjs'), PROTOCOL)
    writeFileSync(join(state.path, 'lab.yaml'), LAB)
    expect(await putnext(`lab up ${join(state.path, 'lab.yaml')}`)).not.toContain('putnext:')
    expect(inside('r', 'ip route')).toMatch(/blackhole default.*\n10.0.0.0\/8 via inet6 fd76:1::1/)
    for (const node of ['s', 'a']) expect(ping(node, '10.2.0.2')).toContain('1 received')
    expect(ping('b', '-t 2 10.1.0.2')).toContain('Time to live exceeded')
    expect(ping('s', '10.2.9.9')).toContain('Unreachable')
    expect(await route('s')).toMatch(/10.2.0.0\/24 +fd76:1::2 +eth0 +20 +fixed\n/)
    expect(await route('s get 10.3.0.1')).toMatch(/10.3.0.0\/16 +blackhole +- +0 +static\n/)
    expect(await route('s remove 10.2.0.0/16')).toContain('belongs to the protocol fixed')
    for (const [node, via] of [
      ['s', 'fd76:1::2'],
      ['r', 'fd76:1::1'],
    ]) {
      for (const [to, how] of [
        ['10.2.0.0/16', `--via ${via}`],
        ['10.8.0.0/16', '--type blackhole'],
        ['fd08::/16', '--type blackhole'],
      ]) {
        expect(await route(`${node} add ${to} ${how}`)).toContain('added')
        expect(await route(node!)).toMatch(new RegExp(`${to} +${how!.split(' ')[1]} .*(static|boot)`))
        expect(await route(`${node} remove ${to}`)).toContain('removed')
      }
    }
    expect(await putnext('lab status owned --json')).not.toContain('routeDifferences')
    for (const fault of ['down owned/s--r', 'reset --lab owned'])
      expect(await putnext(`lab fault ${fault}`)).not.toContain('putnext:')
    expect(ping('s', `-w ${HANG_S} 10.2.0.2`)).toMatch(/[1-9] received/)
    inside('r', 'ip route del blackhole default')
    expect(await putnext('lab status owned --json')).toContain('routeDifferences')
  })
})
