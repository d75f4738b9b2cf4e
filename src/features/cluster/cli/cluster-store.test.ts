import { expect, it } from 'vitest'
import { StoreRefusal } from '../../../distributed/store/protocol/refusal.ts'
import { deviceEndpoint, rethrowRefusal } from './cluster-store.ts'

const links = [{ name: 'eth0', driver: 'tun', addresses: ['10.77.3.2/24'], modules: [], state: 'up' }]
const statusOf = async (node: string) =>
  ({ links, services: { witness: node === 'lab/n3' ? { directory: '/votes', port: 7_382 } : null } }) as never

it('a place is an address, a folder, or none', async () => {
  for (const endpoint of ['10.0.0.3', '10.0.0.3:7382', 'fd00::3', '[fd00::3]:7382', '/mnt/votes'])
    expect(await deviceEndpoint(endpoint, statusOf)).toBe(endpoint)
  expect(await deviceEndpoint('none', statusOf)).toBe('')
  for (const endpoint of ['10.0.0.300', '10.0.0.3:99999', ''])
    await expect(deviceEndpoint(endpoint, statusOf)).rejects.toThrow(
      'is not a valid location for a quorum device',
    )
})

it('a node is named as in other commands', async () => {
  expect(await deviceEndpoint('lab/n3', statusOf)).toBe('10.77.3.2:7382')
  await expect(deviceEndpoint('n1', statusOf)).rejects.toThrow('n1 is not a quorum device')
})

it('who reads why a place is refused reads which place, and what to do', () => {
  const error = new StoreRefusal('witness-unreachable')
  expect(() => rethrowRefusal('10.0.0.3', error)).toThrow(
    expect.objectContaining({
      code: 'ERR_TIMED_OUT',
      message: expect.stringMatching(/^10\.0\.0\.3: no quorum device answers/),
      hint: expect.stringContaining('start a node there'),
    }),
  )
  const other = new StoreRefusal('not-leader')
  expect(() => rethrowRefusal('10.0.0.3', other)).toThrow(other)
})
