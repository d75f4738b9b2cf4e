import { expect, it } from 'vitest'
import { makeTestRuntime } from '../../../stack/checks/testing/runtime.ts'
import { RpcClient } from './client.ts'
import type { RpcConnectOptions } from './options.ts'

it('atMostOnce needs program and version, for the compiler too', async () => {
  const host = { runtime: makeTestRuntime().runtime }
  const endpoint = { address: '10.0.0.1', port: 7, transport: 'tcp', lazy: true } as const
  const refusal = { code: 'ERR_BAD_ARGUMENT', message: 'atMostOnce needs program and version' }
  // @ts-expect-error both are missing
  await expect(RpcClient.connect(host, { ...endpoint, atMostOnce: true })).rejects.toMatchObject(refusal)
  // @ts-expect-error the version is missing
  const withProgram = RpcClient.connect(host, { ...endpoint, atMostOnce: 'required', program: 1 })
  await expect(withProgram).rejects.toMatchObject(refusal)
  // @ts-expect-error a misspelled option is still found
  ;(await RpcClient.connect(host, { ...endpoint, atMostOne: true })).close()

  // These types do not show that anything is missing.
  const open: RpcConnectOptions = { ...endpoint, atMostOnce: true, program: 1, version: 1 }
  const maybe: { readonly atMostOnce: boolean } = { atMostOnce: false }
  const named: RpcConnectOptions & { readonly atMostOnce: true } = { ...open, atMostOnce: true }
  const either = maybe.atMostOnce ? named : ({ ...open, atMostOnce: 'required' } as const)
  ;(await RpcClient.connect(host, open)).close()
  ;(await RpcClient.connect(host, named)).close()
  ;(await RpcClient.connect(host, either)).close()
  ;(await RpcClient.connect(host, { ...open, atMostOnce: true })).close()
  ;(await RpcClient.connect(host, { ...endpoint, ...maybe })).close()
})
