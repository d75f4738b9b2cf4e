/** Connects to the store that holds a node's names, through the node's own stack. */

import { StoreClient } from '../../../distributed/store/client/client.ts'
import { isUnavailable } from '../../../distributed/store/client/unavailable.ts'
import { STORE_PORT } from '../../../distributed/store/protocol/port.ts'
import { StoreV1Client } from '../../../distributed/store/protocol/store-types.ts'
import { createTimers } from '../../../stack/machine/deadline.ts'
import { HostMachine } from '../../../stack/machine/host.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { NodeStoreCaller } from '../../shared/cli/remote/node-store-caller.ts'
import type { ProductServices } from '../../shared/product-types.ts'
import { Names, type NamesOptions } from '../service/names.ts'

const WITHOUT_NAMES =
  'ask a node that uses the names, or let this one use them, too: cluster: {store: ADDRESS} and services: [names] in its file'

/** @param signal - aborts calls; defaults to the command's signal */
export async function namesStore(invocation: Invocation, signal = invocation.signal): Promise<StoreClient> {
  const api = new StoreV1Client(await namesCaller(invocation, signal))
  return new StoreClient(Object.assign(api, { isAway: isUnavailable }))
}

export async function namesCaller(
  invocation: Invocation,
  signal = invocation.signal,
): Promise<NodeStoreCaller> {
  const node = invocation.args.required('NODE')
  const client = nodeClient(invocation)
  const given = invocation.args.number('port')
  const { names }: ProductServices = (await client.status()).services
  const remoteStore = names === null || names === undefined || given !== undefined ? null : names
  const endpoint =
    remoteStore === null
      ? { node, port: given ?? STORE_PORT, hint: WITHOUT_NAMES }
      : {
          addresses: remoteStore.store,
          port: remoteStore.port,
          hint: `the file of ${node} says that names are there: cluster.store, or services.names.store`,
        }
  return new NodeStoreCaller(client, endpoint, signal)
}

export async function openNames(invocation: Invocation, options: NamesOptions = {}): Promise<Names> {
  const machine = new HostMachine()
  // A separate signal, because the registration must still be withdrawn after Ctrl-C.
  const store = await namesStore(invocation, new AbortController().signal)
  return new Names(store, { clock: machine.clock, timers: createTimers(machine) }, options)
}
