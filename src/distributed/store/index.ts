/// <reference types="node" preserve="true" />
/**
 * `putnext/store` is the client of a transactional key-value store. `openStore` opens a private store in a folder, and
 * `connectStore` connects to a store that a node serves. Both return a `StoreClient`. See docs/distributed/leases.md,
 * docs/distributed/cluster.md and docs/reference/guarantees.md#stores.
 */

export type { StoreCallOptions } from './client/abortable.ts'
export type { StoreChangeOptions } from './client/call-options.ts'
export { type PutOptions, StoreClient, type WatchOptions } from './client/client.ts'
export type { StoreReadOptions } from './client/read-options.ts'
export { connectStore, type StoreConnectOptions } from './client/remote.ts'
export {
  connectStoreGroup,
  type ReplicaGroup,
  type ReplicaGroupOptions,
  type ReplicaInfo,
} from './client/replica-group.ts'
export { endOfPrefix, type TextTxn, type WithKeyBytes, type WithKeys } from './client/text-keys.ts'
export { type ListedKey, Transaction } from './client/transaction.ts'
export type { Bytes } from './protocol/bytes.ts'
export { STORE_PORT } from './protocol/port.ts'
export { StoreRefusal } from './protocol/refusal.ts'
export {
  type ChangeOfKey,
  type ChangesOfRevision,
  type ChangesRequest,
  type ChangesTold,
  CommitProtocol,
  type Compare,
  CompareTarget,
  Comparison,
  type Grant,
  type GrantRequest,
  type Holder,
  KEY_BYTES,
  type Key,
  type KeyValue,
  type Operation,
  OperationKind,
  type OperationResult,
  type Put,
  type PutResult,
  type Range,
  type RangeResult,
  type Remove,
  type RemoveResult,
  SortOrder,
  SortTarget,
  type StorePlace,
  type Txn,
  type TxnDone,
  type TxnResult,
  VALUE_BYTES,
} from './protocol/store-types.ts'
export { type OpenStoreOptions, openStore } from './server/open.ts'
