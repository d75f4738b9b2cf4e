/** A local mirror of the store's state: the cluster's jobs and the nodes' capacity, updated change by change. */
import type { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import type { ChangesOfRevision, KeyValue } from '../../../../distributed/store/protocol/store-types.ts'
import { hasJobEnded } from './job.ts'
import {
  type Job,
  jobXdr,
  type ResourceOffer,
  resourceOfferXdr,
  storedHistoriesXdr,
  type TaskHistory,
} from './jobs-types.ts'

/** Job IDs are padded to this many digits, so that they sort correctly as text. */
const ID_DIGITS = 12

export class JobBoard {
  readonly keys: { readonly prefix: string; readonly last: string }
  revision = 0n
  /** Highest job id seen. After a restore, the store has forgotten the latest ones. */
  highestId = 0
  readonly jobs = new Map<number, Job>()
  /** Revision of each job's last change. */
  readonly revisions = new Map<number, bigint>()
  /** Size of each job in the store, in bytes. */
  readonly bytes = new Map<number, number>()
  readonly offers = new Map<string, ResourceOffer>()
  /** Revision of each offer's last change. */
  readonly offerRevisions = new Map<string, bigint>()
  /** The pasts of tasks, for each job that had a restart. */
  readonly pasts = new Map<number, readonly TaskHistory[]>()
  /** The job of each submitter's key, with the revision of that entry. */
  readonly requests = new Map<string, { readonly id: number; readonly revision: bigint }>()
  private readonly xdr: XdrBytes

  constructor(cluster: string, xdr: XdrBytes) {
    const prefix = `jobs/${cluster}/`
    this.keys = { prefix, last: `${prefix}last` }
    this.xdr = xdr
  }

  jobKey(id: number): string {
    return `${this.keys.prefix}job/${`${id}`.padStart(ID_DIGITS, '0')}`
  }

  historiesKey(id: number): string {
    return `${this.keys.prefix}pasts/${id}`
  }

  offerKey(member: string): string {
    return `${this.keys.prefix}offer/${member}`
  }

  /** @param request - the request key chosen by the submitter */
  requestKey(request: string): string {
    return `${this.keys.prefix}request/${request}`
  }

  /** The offers of those members that are in the cluster, by name. */
  offersOf(
    members: readonly { readonly name: string; readonly incarnation: bigint }[],
  ): Map<string, ResourceOffer> {
    const live = members.filter(({ name, incarnation }) => this.offers.get(name)?.incarnation === incarnation)
    return new Map(live.map(({ name }) => [name, this.offers.get(name)!]))
  }

  /** Number of jobs that are waiting or running. */
  get openCount(): number {
    let count = 0
    for (const job of this.jobs.values()) if (!hasJobEnded(job)) count++
    return count
  }

  load(values: readonly KeyValue[], revision: bigint): void {
    if (revision < this.revision) return
    const { jobs, revisions, bytes, offers, offerRevisions, pasts, requests } = this
    for (const known of [jobs, revisions, bytes, offers, offerRevisions, pasts, requests]) known.clear()
    for (const { key, value, modRevision } of values) this.set(key, value, modRevision)
    this.revision = revision
  }

  apply({ revision, changes }: ChangesOfRevision): void {
    for (const { now } of changes) this.set(now.key, now.createRevision === 0n ? null : now.value, revision)
    this.revision = revision
  }

  private set(key: string, value: Uint8Array | null, revision: bigint): void {
    // A submitter's key may have slashes.
    const [kind, name = ''] = key.slice(this.keys.prefix.length).split(/\/(.*)/s)
    try {
      if (kind === 'job') this.setJob(Number(name), value, revision)
      else if (kind === 'request') {
        if (value === null) this.requests.delete(name)
        else this.requests.set(name, { id: Number(Buffer.from(value).toString()), revision })
      } else if (kind === 'pasts') {
        if (value === null) this.pasts.delete(Number(name))
        else this.pasts.set(Number(name), this.xdr.decode(storedHistoriesXdr, value).pasts)
      } else if (kind === 'offer') {
        this.offers.delete(name)
        this.offerRevisions.delete(name)
        if (value === null) return
        this.offers.set(name, this.xdr.decode(resourceOfferXdr, value))
        this.offerRevisions.set(name, revision)
      }
    } catch {
      // Ignore a value that no node could have written.
    }
  }

  private setJob(id: number, value: Uint8Array | null, revision: bigint): void {
    this.jobs.delete(id)
    this.revisions.delete(id)
    this.bytes.delete(id)
    if (value === null || !Number.isSafeInteger(id)) return
    this.jobs.set(id, this.xdr.decode(jobXdr, value))
    this.highestId = Math.max(this.highestId, id)
    this.revisions.set(id, revision)
    this.bytes.set(id, value.length)
  }
}
