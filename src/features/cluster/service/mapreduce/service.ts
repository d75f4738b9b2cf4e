/** A node's MapReduce service: a worker for all jobs, and the master of the jobs that the cluster assigns to it. */

import type { Member } from '../../../../distributed/cluster/member.ts'
import { RpcServer } from '../../../../distributed/rpc/index.ts'
import { CallerGate, type Callers } from '../../../../stack/socket/caller-gate.ts'
import { GROUP } from './job/job-keys.ts'
import { leadJob } from './job/master.ts'
import { MAPREDUCE_PORT } from './limits.ts'
import { mapreduceV1Service } from './mapreduce-types.ts'
import { MapReduceWorker, type MapReduceWorkerContext } from './worker.ts'

export class MapReduceService {
  private readonly member: Member
  private readonly server: RpcServer
  private readonly worker: MapReduceWorker

  private constructor(member: Member, server: RpcServer, worker: MapReduceWorker) {
    this.member = member
    this.server = server
    this.worker = worker
  }

  /** @throws StackError `ERR_ADDR_IN_USE` */
  static async start(
    given: MapReduceWorkerContext & { readonly from?: Callers | undefined },
  ): Promise<MapReduceService> {
    const { host, member, port = MAPREDUCE_PORT } = given
    const onError = (error: unknown): void =>
      host.runtime.event('error', 'mapreduce.failed', (error as Error)?.message ?? String(error))
    const gate = new CallerGate(host, {
      noun: 'the service mapreduce',
      place: 'services.mapreduce',
      from: given.from,
      members: () => member.view?.members.map(({ address }) => address) ?? [],
    })
    const server = new RpcServer(host, { onError, gate })
    const worker = new MapReduceWorker(given)
    server.add(mapreduceV1Service(worker))
    try {
      await server.listen({ port })
    } catch (error) {
      await worker.close()
      await server.close()
      throw error
    }
    // If the store does not answer, this is sent again with the next heartbeat.
    void member.work(GROUP, workItem => leadJob(workItem, given)).catch(() => {})
    return new MapReduceService(member, server, worker)
  }

  health(): string | null {
    return this.worker.fault
  }

  /** The member stays in its cluster: other services use it too. */
  async close(): Promise<void> {
    await this.member.stopWork(GROUP)
    await this.worker.close()
    await this.server.close()
  }
}
