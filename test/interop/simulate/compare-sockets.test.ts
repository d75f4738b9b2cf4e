/** Connections end in a simulation as they do between real processes on Linux. */
import { afterAll, describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { endSpares, runReal } from './compare/real.ts'
import { runSimulated } from './compare/simulated.ts'
import type { StageScenario } from './compare/stage.ts'

const reason = process.platform === 'linux' ? '' : 'this is not Linux'

const ENDINGS = ['end', 'destroy', 'destroySoon', 'resetAndDestroy', 'server.close', 'process.exit', 'kill']
const OUTPUTS = ['no', 'small', 'large']
/** Actions of the client. Unless it is reading, it reads only after the server's end has had its effect. */
const CLIENTS = ['is idle', 'is reading', 'has written', 'has ended', 'writes afterwards']

/** A server that has read nothing writes its output, and ends in the same turn. */
const endsWith =
  (ending: string, output: string, action: string): StageScenario =>
  async stage => {
    const [server, client] = [await stage.program('peer.mjs'), await stage.program('peer.mjs')]
    const port = await server.call<number>('listen', server.address)
    const step = async (program: typeof client, name: string, ...args: unknown[]): Promise<string> => {
      const result = await program.call(name, ...args)
      await stage.settle(port)
      return result
    }
    await client.call('connect', port, server.address)
    await server.call('accept')
    if (action === 'is reading') await client.call('resume')
    if (action === 'has written') await step(client, 'write')
    if (action === 'has ended') await step(client, 'end')

    if (output === 'large') await step(server, 'fill')
    await step(server, 'finish', output !== 'no', ending)
    if (ending === 'kill') await server.kill().then(() => stage.settle(port))

    const seen: string[] = []
    if (action === 'writes afterwards')
      seen.push(`writes: ${await step(client, 'write')}, ${await step(client, 'write')}`)
    seen.push(`client reads: ${await client.call('read')}`)
    await step(client, 'end')
    seen.push(`server reads: ${await server.call('read')}`)
    seen.push(`port: ${await client.call('tryConnect', port, server.address)}`)
    return [seen.join('; ')]
  }

afterAll(endSpares)

describe.skipIf(reason).each(ENDINGS)(titleWithSkipReason('a server that ends by %s', reason), ending => {
  // Without output, the other endings add nothing to these.
  const outputs = /^(destroy|resetAndDestroy|kill)$/.test(ending) ? OUTPUTS : OUTPUTS.slice(1)
  const cases = outputs.flatMap(output => CLIENTS.map(action => [output, action] as const))

  // With a reader, it is a matter of speed whether any output is still pending at the end.
  it.each(cases.filter(each => each.join() !== 'large,is reading'))(
    'with %s output, to a client that %s',
    async (output, action) => {
      const scenario = endsWith(ending, output, action)
      const real = await runReal(scenario)
      const simulated = await runSimulated(scenario, {})
      if (ending !== 'destroySoon' || output !== 'large' || !/written|writes/.test(action))
        return expect(simulated).toEqual(real)
      // The server closes with unread input while the client reads. Only a fast client has all the output by then.
      const truncated = 'a part, then ECONNRESET'
      const asIfSlow = real[0]!.replace(/(?<=client reads: )1 message\(s\), then (end|ECONNRESET)/, truncated)
      expect([simulated, asIfSlow]).toEqual([[asIfSlow], expect.stringContaining(truncated)])
    },
  )
})
