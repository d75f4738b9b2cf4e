import { describe, expect, it } from 'vitest'
import type { NodeConfigInput } from '../config/schema.ts'
import { SharedConfigs } from './shared-config.ts'
import { checkSharedRequest, reasonForOwnProcess } from './sharing.ts'

const TUN = { name: 'tun0', driver: 'tun' }
const nodeWith = (more: object) => ({ version: 1, name: 'a', links: [TUN], ...more }) as NodeConfigInput

describe('reasonForOwnProcess', () => {
  it.each([
    {},
    { services: ['echo', 'iperf', 'metrics'], processors: 1, ipc: '/run/a.ipc' },
    { services: { files: { directory: '.' }, app: false } },
    { links: [{ ...TUN, modules: [{ integrity: { secret: 'x' } }] }] },
    { links: [{ name: 'eth0', driver: 'ethernet', modules: ['ether', { impair: { delay: '1ms' } }] }] },
  ])('lets %j share', more => expect(reasonForOwnProcess(nodeWith(more))).toBeNull())

  it.each([
    [{ future: true }, 'it has the key "future"'],
    [{ processors: 'auto' }, 'it has several threads'],
    [{ modules: ['mine.ts'] }, 'it runs a module of yours'],
    [{ modules: { trusted: ['key'] } }, 'it runs only signed code'],
    [{ autopush: { tcp: ['./mine.ts'] } }, 'it runs a module of yours'],
    [{ links: [{ ...TUN, modules: [{ 'some-package': {} }] }] }, 'it runs a module of yours'],
    [{ links: [{ ...TUN, netns: 'other' }] }, 'its link tun0 has the key "netns"'],
    [{ links: [{ name: 'l', driver: './slip.ts' }] }, 'it runs a driver of yours'],
    [{ links: [{ name: 'wg0', driver: 'wireguard' }] }, "its WireGuard link uses the kernel's sockets"],
    [{ ipc: { path: 'a.ipc', mapped: true } }, 'programs map its memory'],
    [{ services: { app: 'server.js' } }, 'it runs the service app'],
    [{ services: ['future'] }, 'it runs the service future'],
    [{ services: { metrics: { kernel: true } } }, "its service metrics uses the kernel's sockets"],
  ])('keeps %j apart', (more, reason) => expect(reasonForOwnProcess(nodeWith(more))).toBe(reason))
})

it('lets modules share if the lab says so, but no driver and no signed code', () => {
  const reasonOf = (more: object) => reasonForOwnProcess(nodeWith(more), true)
  const links = [{ ...TUN, modules: ['./mine.ts'] }]
  expect(reasonOf({ modules: ['a.ts'], protocols: {}, autopush: { tcp: ['b'] }, links })).toBeNull()
  expect(reasonOf({ links: [{ name: 'l', driver: './slip.ts' }] })).toBe('it runs a driver of yours')
  expect(reasonOf({ modules: { trusted: ['key'] } })).toBe('it runs only signed code')
  for (const op of ['load', 'reload']) checkSharedRequest('a', '/plumbing', { op }, true)
  expect(() => checkSharedRequest('a', '/plumbing', { op: 'future' }, true)).toThrow('cannot future')
})

it('refuses a request that is not known to be safe', () => {
  checkSharedRequest('a', '/plumbing', { op: 'push' })
  expect(() => checkSharedRequest('a', '/future', {})).toThrow(/a shares its process .* answer \/future/)
  expect(() => checkSharedRequest('a', '/plumbing', { op: 'load' })).toThrow('cannot load a module')
})

describe('SharedConfigs', () => {
  it('keeps equal tables of hosts once, and checks every other table', async () => {
    const configs = new SharedConfigs()
    const check = (address: string) => configs.check(nodeWith({ hosts: { b: [address] } }), '/run/netns/a')
    const [first, second, third] = [await check('10.0.0.2'), await check('10.0.0.2'), await check('10.0.0.3')]
    expect(second.hosts).toBe(first.hosts)
    expect([second.hosts, third.hosts]).toEqual([{ b: ['10.0.0.2'] }, { b: ['10.0.0.3'] }])
    expect(second.links[0]).toMatchObject({ netns: '/run/netns/a' })
    await expect(check('nowhere')).rejects.toMatchObject({ code: 'ERR_BAD_CONFIG' })
  })
})
