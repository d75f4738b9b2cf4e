/**
 * `putnext run` on the Node that runs this test: each method and flag of its handles is redirected, harmless or
 * refused.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { isListening } from '../../../src/stack/host/socket-file.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { PERMISSION_REFUSAL } from '../../../src/stack/ipc/program/environment.ts'
import { HANG_MS, until } from '../../support/until.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const COMMAND = here('../../../dist/cli/main.js')
const reason = [missing('shim'), existsSync(COMMAND) ? '' : 'dist is not built'].filter(Boolean).join(', ')
const noBoundSocket = 'BoundSocket' in net ? '' : 'this Node has neither BoundSocket nor transfers'

/** What stays Node's own, by the reason why that is harmless. */
const HARMLESS = {
  'takes an inherited descriptor, which stays with the kernel': ['TCP.open', 'UDP.open'],
  'cancels queries to the relay as to any server': ['ChannelWrap.cancel'],
  'only converts text': ['cares.canonicalizeIP', 'cares.convertIpv6StringToBuffer', 'cares.strerror'],
  'a class whose methods are checked': ['tcp.TCP', 'udp.UDP', 'cares.ChannelWrap'],
  'a class of requests': [
    ...['tcp.TCPConnectWrap', 'udp.SendWrap'],
    ...['cares.GetAddrInfoReqWrap', 'cares.GetNameInfoReqWrap', 'cares.QueryReqWrap'],
  ],
}

/** The constants that the preload knows, with the values that it assumes. */
const CONSTANTS = {
  ...{ SOCKET: 0, SERVER: 1, UV_TCP_IPV6ONLY: 1, UV_TCP_REUSEPORT: 2 },
  ...{ UV_UDP_IPV6ONLY: 1, UV_UDP_REUSEADDR: 4, UV_UDP_REUSEPORT: 64 },
  ...{ AI_V4MAPPED: 8, AI_ALL: 16, AI_ADDRCONFIG: 32 },
  ...{ DNS_ORDER_VERBATIM: 0, DNS_ORDER_IPV4_FIRST: 1, DNS_ORDER_IPV6_FIRST: 2 },
}

const runNode = (...words: string[]): Promise<{ isFailed: boolean; text: string; errors: string }> =>
  new Promise(resolve => {
    execFile(process.execPath, words, { timeout: HANG_MS, killSignal: 'SIGKILL' }, (error, text, errors) =>
      resolve({ isFailed: error !== null, text, errors }),
    )
  })

describe.skipIf(reason !== '')(titleWithSkipReason("putnext run and Node's handles", reason), () => {
  let directory: string
  let socket: string
  let node: ChildProcess

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-handles-'))
    socket = join(directory, 'n1.sock')
    const file = join(directory, 'n1.json')
    writeFileSync(file, JSON.stringify({ version: 1, name: 'n1', hosts: { printer: ['192.0.2.9'] } }))
    node = spawn(process.execPath, [COMMAND, 'node', 'run', file, '--control', socket], { stdio: 'ignore' })
    await until(() => isListening(socket), 'the node')
  })

  afterAll(async () => {
    const ended = once(node, 'exit')
    node.kill('SIGTERM')
    await ended
    rmSync(directory, { recursive: true, force: true })
  })

  const onNode = (): string[] => [COMMAND, 'run', socket, '--', process.execPath]

  async function resultsOf(program: string, before: string[] = []): Promise<Record<string, unknown>> {
    const { isFailed, text, errors } = await runNode(...before, here(`handles/${program}`))
    expect(isFailed, errors).toBe(false)
    return JSON.parse(text)
  }

  it('gives each datagram of a burst its own event and its own memory', async () => {
    expect(await resultsOf('datagrams.mjs', onNode())).toEqual({ a: 1, bb: 2, ccc: 3, last: 4 })
  })

  /** One after the other, since a program on the node falls back to servers on the kernel's loopback. */
  async function sameResultsOf(program: string): Promise<Record<string, unknown>> {
    const usual = await resultsOf(program)
    expect(await resultsOf(program, onNode())).toEqual(usual)
    return usual
  }

  it('reusePort shares a port as on the kernel', async () => {
    expect(await sameResultsOf('reuse-port.mjs')).toMatchObject({
      servers: { both: ['first', 'second'], afterClose: ['second'] },
      threads: ['main', 'worker'],
      passedToChild: ['passed'],
      datagrams: { answers: ['first first', 'second second'] },
    })
  })

  it.skipIf(noBoundSocket !== '')(
    titleWithSkipReason('a BoundSocket binds as on the kernel', noBoundSocket),
    async () => {
      expect(await sameResultsOf('bound-socket.mjs')).toMatchObject({
        server: { before: 'ECONNREFUSED connect', hasPort: true, after: 'adopted', again: 'EADDRINUSE bind' },
        client: true,
        differentPorts: 600,
      })
    },
  )

  it('a resolver asks from its local address as on the kernel', async () => {
    expect(await sameResultsOf('local-address.mjs')).toMatchObject({
      ipv4: expect.arrayContaining(['udp 127.0.0.2', 'tcp 127.0.0.2', 'udp 127.0.0.3']),
      foreign4: ['ECONNREFUSED queryTxt'],
    })
  })

  it.skipIf(noBoundSocket !== '')(
    titleWithSkipReason('a move to another thread is refused', noBoundSocket),
    async () => {
      const refused = [...Array(3).fill('ERR_WORKER_HANDLE_NOT_TRANSFERABLE'), 'works']
      const results = await resultsOf('transfers.mjs', onNode())
      expect(results).toEqual({ server: refused, socket: refused, boundSocket: refused })
    },
  )

  it('no method or flag of this Node is unknown', async () => {
    const { native, constants, ...rest } = await resultsOf('surface.mjs', onNode())
    const harmless = Object.values(HARMLESS).flat()
    expect(native).toContain('TCP.open')
    expect((native as string[]).filter(name => !harmless.includes(name))).toEqual([])
    expect(CONSTANTS).toMatchObject(constants as object)
    expect(rest).toEqual({
      unknownFlags: Array(4).fill('ENOTSUP'),
      datagramTransfer: false,
      lookupService: { hostname: 'printer', service: '0' },
    })
  })

  it.each([
    ['the command', ['--permission']],
    ['the preload', ['--title', 'hidden', '--permission', '--allow-fs-read=*']],
  ])('the permission model is refused by %s', async (_, options) => {
    const { isFailed, text, errors } = await runNode(...onNode(), ...options, '-p', '"ran"')
    expect([isFailed, text]).toEqual([true, ''])
    expect(errors).toContain(PERMISSION_REFUSAL)
  })
})
