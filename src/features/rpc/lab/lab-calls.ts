/** RPC calls between the nodes of a simulated lab. */

import { nullProcedure } from '../../../distributed/rpc/client/call.ts'
import { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { RPCBIND_PORT, RPCBIND_PROGRAM } from '../../../distributed/rpc/rpcbind/well-known.ts'
import { Player, type Plays, type SimStage } from '../../../lab/player/player.ts'
import type { Requester } from '../../../lab/player/requests.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'

const NULL_CALL = { ...nullProcedure(RPCBIND_PROGRAM, 4), name: 'RPCBPROC_NULL' }

function caller(address: string, timeoutMs: number): Requester {
  let client: RpcClient | null = null
  /** The node on which the client was created. A restarted node needs a new client. */
  let clientOf: SocketHost | null = null
  return {
    async request(node) {
      if (clientOf !== node) {
        client?.close()
        clientOf = node
        const endpoint = { address, port: RPCBIND_PORT, transport: 'tcp' as const }
        client = await RpcClient.connect(node, { ...endpoint, lazy: true, timeoutMs })
      }
      return client!.call(NULL_CALL, undefined).then(
        () => 'answered',
        () => 'failed',
      )
    },
    close: () => client?.close(),
  }
}

export class LabCalls extends Player {
  readonly plays: Plays = {
    call: event => this.stage.traffic.begin('call', event),
    'stop-call': event => this.stage.traffic.stop('call', event),
  }

  constructor(stage: SimStage) {
    super(stage)
    stage.traffic.kinds.set('call', caller)
  }
}
