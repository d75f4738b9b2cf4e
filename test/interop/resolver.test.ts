/** Asks glibc about the scenes of `net/resolver.test.ts`, and a node through its control port. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { ControlPort } from '../../src/node/control/control.ts'
import { createNamespace, deleteNamespace } from '../../src/stack/host/namespace.ts'
import {
  missing,
  missingProgram,
  shim,
  skipFor,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { resolveHost } from '../../src/tools/cli/remote/dial.ts'
import { CLOSED, playScenes, SCENES, SEARCH, SERVERS, serversOf } from '../support/dns/scenes.ts'
import { BOTH, knows, serveDns } from '../support/dns/servers.ts'
import { releaseOnly } from '../support/run-size.ts'
import { HANG_MS } from '../support/until.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip', 'ipv6') || missingProgram('getent', 'mount')

describe.skipIf(reason !== '')(titleWithSkipReason('the resolver and glibc', reason), () => {
  const netns = `pxr-${process.pid}`
  let folder: string
  let node: Node
  let control: ControlPort
  let served: ReturnType<typeof serveDns>
  let isHeld = true

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'putnext-resolver-'))
    createNamespace(shim!, netns)
    const addresses = [...SERVERS, CLOSED].map(address => `${address}/24`)
    // getent asks only for the families that its host has.
    const kernel = { addresses: ['10.0.0.9/24', 'fd00::9/64'] }
    const links = [{ name: 'tun0', driver: 'tun', netns, addresses, kernel }]
    const dns = { servers: SERVERS.slice(0, 1) }
    node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', guard: false, links, dns }))
    control = await ControlPort.open(node, { path: join(folder, 'n1.sock') })
    served = serveDns(node, SERVERS, asked =>
      asked.name !== 'held' ? playScenes(asked) : isHeld ? null : knows(asked),
    )
    writeFileSync(join(folder, 'nsswitch.conf'), 'hosts: dns\n')
  })
  afterAll(async () => {
    served?.close()
    await control?.close()
    await node?.close()
    deleteNamespace(shim!, netns)
    rmSync(folder, { recursive: true })
  })

  it.concurrent.for(Object.entries(SCENES))('glibc: %s', async ([label, scene], context) => {
    skipFor(context, scene.isSlow ? releaseOnly() : '')
    const conf = join(folder, label)
    const lines = [...serversOf(scene).map(server => `nameserver ${server}`), `search ${SEARCH.join(' ')}`]
    writeFileSync(conf, `${lines.join('\n')}\noptions timeout:${scene.isSlow ? 5 : 30}\n`)
    // `ip netns exec` makes a mount namespace. The echo shows that glibc was asked.
    const script =
      'mount --bind "$0" /etc/resolv.conf; mount --bind "$1" /etc/nsswitch.conf; echo asked; exec getent ahosts "$2"'
    const name = label + (scene.rest ?? '.test.')
    const words = ['netns', 'exec', netns, 'sh', '-ec', script, conf, join(folder, 'nsswitch.conf'), name]
    const text = await new Promise<string>(resolve =>
      execFile('ip', words, { timeout: HANG_MS }, (error, out, errors) =>
        resolve(error?.killed ? '' : out + errors),
      ),
    )
    context.expect(text).toMatch(/^asked/)
    context.expect((text.match(/^\S+(?= +STREAM)/gm) ?? []).sort()).toEqual(scene.glibc ?? scene.found ?? [])
  })

  it('a command waits for a slow server for as long as the node answers', async () => {
    const client = new ControlClient(join(folder, 'n1.sock'), 1)
    vi.spyOn(client, 'services').mockImplementation(async () => {
      isHeld = false
      return node.config.services
    })
    expect(await client.findName('held', 0)).toEqual(BOTH)
  })

  it("a command's error names the server", async () => {
    const client = new ControlClient(join(folder, 'n1.sock'), HANG_MS)
    await expect(resolveHost(client, 'refused-always')).rejects.toThrow(
      'no DNS server resolves refused-always: 10.0.0.1 answers REFUSED',
    )
  })
})
