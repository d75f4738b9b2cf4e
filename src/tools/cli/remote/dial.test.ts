import { beforeEach, describe, expect, it, vi } from 'vitest'
import type { ControlClient } from '../../../node/control/client.ts'
import { resolveHost } from './dial.ts'

// The resolver of this host would ask servers outside.
const lookup = vi.hoisted(() => vi.fn(() => Promise.reject(new Error('ENOTFOUND'))))
vi.mock('node:dns/promises', () => ({ lookup }))

const addressesOf = async (client: ControlClient, name: string) => (await resolveHost(client, name)).addresses

describe('cli/host-port', () => {
  beforeEach(() => {
    lookup.mockClear()
  })

  const client = {
    status: () =>
      Promise.resolve({
        hosts: { alice: ['10.77.1.2'], 'alice.office': ['10.77.1.2'] },
        dns: { servers: [] },
      }),
  } as unknown as ControlClient

  it('a name that nobody knows is likely one that the node knows', async () => {
    expect(await addressesOf(client, 'alice')).toEqual(['10.77.1.2'])
    await expect(resolveHost(client, 'alicee')).rejects.toMatchObject({ hint: 'did you mean "alice"?' })
    await expect(resolveHost(client, 'printer')).rejects.toMatchObject({
      hint: expect.stringMatching(/IP address.* a name that the node knows/),
    })
  })

  it('a node that has DNS servers asks them, and nobody else is asked', async () => {
    const answers: Record<string, string[] | null> = { web: ['10.77.2.2'], nosuch: [], silent: null }
    const asking = {
      status: () => Promise.resolve({ hosts: { alice: ['10.77.1.2'] }, dns: { servers: ['10.77.1.2'] } }),
      lookUp: (name: string) => Promise.resolve({ addresses: answers[name] ?? null }),
    } as unknown as ControlClient
    expect(await addressesOf(asking, 'web')).toEqual(['10.77.2.2'])
    expect(await addressesOf(asking, '[fd00::1]')).toEqual(['fd00::1'])
    await expect(resolveHost(asking, 'nosuch')).rejects.toMatchObject({
      code: 'ERR_NOT_FOUND',
      hint: 'it looks in its hosts, and asks 10.77.1.2',
    })
    await expect(resolveHost(asking, 'silent')).rejects.toMatchObject({ code: 'ERR_TIMED_OUT' })
    expect(lookup).not.toHaveBeenCalled()
  })
})
