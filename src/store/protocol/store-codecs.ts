// Made from store.x by putnext rpcgen. Edits are lost when it runs again.
import {
  type XdrCodec,
  xdrArray,
  xdrEnum,
  xdrLatin1,
  xdrOpaque,
  xdrOpaqueFixed,
  xdrString,
  xdrUint,
} from '../../rpc/xdr/index.ts'
import {
  type Among,
  type Answer,
  type ByHand,
  type Change,
  type ChangeOfKey,
  type ChangesAtOnce,
  type ChangesOfRevision,
  type ChangesReply,
  type ChangesRequest,
  type ChangesTold,
  type Command,
  CommandKind,
  type Commit,
  CommitProtocol,
  type Compare,
  CompareTarget,
  Comparison,
  type Decide,
  type Decided,
  type Grant,
  type GrantReply,
  type GrantRequest,
  type Holder,
  type Key,
  type KeyTold,
  type KeyValue,
  type LeaderTold,
  type LeaseQuestion,
  type LeaseSeen,
  type LeasesTold,
  type LeaseTold,
  type MemberRequest,
  MemberStage,
  type MembersTold,
  type MemberTold,
  MemberWish,
  OpenStage,
  type OpenTxn,
  type OpenTxns,
  type Operation,
  OperationKind,
  type OperationResult,
  Outcome,
  type OutcomeRequest,
  type Part,
  PartKind,
  type Prepare,
  type Put,
  type PutResult,
  type Range,
  type RangeResult,
  type Refusal,
  type Remove,
  type RemoveResult,
  type RepliesAtOnce,
  type Request,
  type SavedHead,
  type SavedLease,
  type SavedOrder,
  type SavedPart,
  type SavedSettled,
  type SiteMessage,
  type SiteSays,
  type SiteState,
  SortOrder,
  SortTarget,
  type StorePlace,
  type StorePlaces,
  type StoreStatus,
  type Together,
  type Txn,
  type TxnDone,
  type TxnId,
  type TxnReply,
  type TxnResult,
  type Undo,
} from './store-types.ts'

export const keyXdr: XdrCodec<Key> = xdrLatin1(65536)

export const keyValueXdr: XdrCodec<KeyValue> = {
  encode(xdr, value) {
    xdr.putLatin1('key', value.key, 65536)
    xdr.putOpaque('value', value.value, 1572864)
    xdr.putHyper('createRevision', value.createRevision)
    xdr.putHyper('modRevision', value.modRevision)
    xdr.putHyper('changes', value.changes)
    xdr.putHyper('lease', value.lease)
  },
  decode(xdr) {
    return {
      key: xdr.latin1('key', 65536),
      value: xdr.opaque('value', 1572864),
      createRevision: xdr.hyper('createRevision'),
      modRevision: xdr.hyper('modRevision'),
      changes: xdr.hyper('changes'),
      lease: xdr.hyper('lease'),
    }
  },
}

export const sortOrderXdr: XdrCodec<SortOrder> = xdrEnum(SortOrder)
export const sortOrderValues: ReadonlySet<SortOrder> = new Set(Object.values(SortOrder))

export const sortTargetXdr: XdrCodec<SortTarget> = xdrEnum(SortTarget)
export const sortTargetValues: ReadonlySet<SortTarget> = new Set(Object.values(SortTarget))

export const rangeXdr: XdrCodec<Range> = {
  encode(xdr, value) {
    xdr.putLatin1('key', value.key, 65536)
    xdr.putLatin1('end', value.end, 65536)
    xdr.putHyper('limit', value.limit)
    xdr.putUint('bytes', value.bytes)
    xdr.putHyper('revision', value.revision)
    xdr.putEnum('order', value.order, sortOrderValues)
    xdr.putEnum('target', value.target, sortTargetValues)
    xdr.putBool('keysOnly', value.keysOnly)
    xdr.putBool('countOnly', value.countOnly)
    xdr.putHyper('minModRevision', value.minModRevision)
    xdr.putHyper('maxModRevision', value.maxModRevision)
    xdr.putHyper('minCreateRevision', value.minCreateRevision)
    xdr.putHyper('maxCreateRevision', value.maxCreateRevision)
  },
  decode(xdr) {
    return {
      key: xdr.latin1('key', 65536),
      end: xdr.latin1('end', 65536),
      limit: xdr.hyper('limit'),
      bytes: xdr.uint('bytes'),
      revision: xdr.hyper('revision'),
      order: xdr.enum('order', sortOrderValues),
      target: xdr.enum('target', sortTargetValues),
      keysOnly: xdr.bool('keysOnly'),
      countOnly: xdr.bool('countOnly'),
      minModRevision: xdr.hyper('minModRevision'),
      maxModRevision: xdr.hyper('maxModRevision'),
      minCreateRevision: xdr.hyper('minCreateRevision'),
      maxCreateRevision: xdr.hyper('maxCreateRevision'),
    }
  },
}

export const putXdr: XdrCodec<Put> = {
  encode(xdr, value) {
    xdr.putLatin1('key', value.key, 65536)
    xdr.putOpaque('value', value.value, 1572864)
    xdr.putHyper('lease', value.lease)
    xdr.putBool('previous', value.previous)
    xdr.putBool('keepValue', value.keepValue)
    xdr.putBool('keepLease', value.keepLease)
  },
  decode(xdr) {
    return {
      key: xdr.latin1('key', 65536),
      value: xdr.opaque('value', 1572864),
      lease: xdr.hyper('lease'),
      previous: xdr.bool('previous'),
      keepValue: xdr.bool('keepValue'),
      keepLease: xdr.bool('keepLease'),
    }
  },
}

export const removeXdr: XdrCodec<Remove> = {
  encode(xdr, value) {
    xdr.putLatin1('key', value.key, 65536)
    xdr.putLatin1('end', value.end, 65536)
    xdr.putBool('previous', value.previous)
  },
  decode(xdr) {
    return {
      key: xdr.latin1('key', 65536),
      end: xdr.latin1('end', 65536),
      previous: xdr.bool('previous'),
    }
  },
}

export const comparisonXdr: XdrCodec<Comparison> = xdrEnum(Comparison)
export const comparisonValues: ReadonlySet<Comparison> = new Set(Object.values(Comparison))

export const compareTargetXdr: XdrCodec<CompareTarget> = xdrEnum(CompareTarget)
export const compareTargetValues: ReadonlySet<CompareTarget> = new Set(Object.values(CompareTarget))

export const compareXdr: XdrCodec<Compare> = {
  encode(xdr, value) {
    xdr.putLatin1('key', value.key, 65536)
    xdr.putLatin1('end', value.end, 65536)
    xdr.putEnum('result', value.result, comparisonValues)
    xdr.putEnum('target', value.target, compareTargetValues)
    xdr.putHyper('number', value.number)
    xdr.putOpaque('value', value.value, 1572864)
  },
  decode(xdr) {
    return {
      key: xdr.latin1('key', 65536),
      end: xdr.latin1('end', 65536),
      result: xdr.enum('result', comparisonValues),
      target: xdr.enum('target', compareTargetValues),
      number: xdr.hyper('number'),
      value: xdr.opaque('value', 1572864),
    }
  },
}

export const operationKindXdr: XdrCodec<OperationKind> = xdrEnum(OperationKind)
export const operationKindValues: ReadonlySet<OperationKind> = new Set(Object.values(OperationKind))

export const operationXdr: XdrCodec<Operation> = {
  encode(xdr, value) {
    xdr.putEnum('kind', value.kind, operationKindValues)
    switch (value.kind) {
      case OperationKind.RANGE:
        xdr.putNested('range', value.range, rangeXdr)
        break
      case OperationKind.PUT:
        xdr.putNested('put', value.put, putXdr)
        break
      case OperationKind.REMOVE:
        xdr.putNested('remove', value.remove, removeXdr)
        break
      case OperationKind.TXN:
        xdr.putNested('txn', value.txn, txnXdr)
        break
    }
  },
  decode(xdr) {
    const discriminant = xdr.enum('kind', operationKindValues)
    switch (discriminant) {
      case OperationKind.RANGE:
        return { kind: discriminant, range: xdr.nested('range', rangeXdr) }
      case OperationKind.PUT:
        return { kind: discriminant, put: xdr.nested('put', putXdr) }
      case OperationKind.REMOVE:
        return { kind: discriminant, remove: xdr.nested('remove', removeXdr) }
      case OperationKind.TXN:
        return { kind: discriminant, txn: xdr.nested('txn', txnXdr) }
    }
  },
}

export const txnXdr: XdrCodec<Txn> = {
  encode(xdr, value) {
    xdr.putArray('compares', value.compares, compareXdr, 65536)
    xdr.putArray('success', value.success, operationXdr, 65536)
    xdr.putArray('failure', value.failure, operationXdr, 65536)
  },
  decode(xdr) {
    return {
      compares: xdr.array('compares', compareXdr, 65536),
      success: xdr.array('success', operationXdr, 65536),
      failure: xdr.array('failure', operationXdr, 65536),
    }
  },
}

export const rangeResultXdr: XdrCodec<RangeResult> = {
  encode(xdr, value) {
    xdr.putArray('values', value.values, keyValueXdr)
    xdr.putBool('more', value.more)
    xdr.putHyper('count', value.count)
  },
  decode(xdr) {
    return {
      values: xdr.array('values', keyValueXdr),
      more: xdr.bool('more'),
      count: xdr.hyper('count'),
    }
  },
}

export const putResultXdr: XdrCodec<PutResult> = {
  encode(xdr, value) {
    xdr.putOptional('previous', value.previous, keyValueXdr)
  },
  decode(xdr) {
    return {
      previous: xdr.optional('previous', keyValueXdr),
    }
  },
}

export const removeResultXdr: XdrCodec<RemoveResult> = {
  encode(xdr, value) {
    xdr.putHyper('removed', value.removed)
    xdr.putArray('previous', value.previous, keyValueXdr)
  },
  decode(xdr) {
    return {
      removed: xdr.hyper('removed'),
      previous: xdr.array('previous', keyValueXdr),
    }
  },
}

export const operationResultXdr: XdrCodec<OperationResult> = {
  encode(xdr, value) {
    xdr.putEnum('kind', value.kind, operationKindValues)
    switch (value.kind) {
      case OperationKind.RANGE:
        xdr.putNested('range', value.range, rangeResultXdr)
        break
      case OperationKind.PUT:
        xdr.putNested('put', value.put, putResultXdr)
        break
      case OperationKind.REMOVE:
        xdr.putNested('remove', value.remove, removeResultXdr)
        break
      case OperationKind.TXN:
        xdr.putNested('txn', value.txn, txnResultXdr)
        break
    }
  },
  decode(xdr) {
    const discriminant = xdr.enum('kind', operationKindValues)
    switch (discriminant) {
      case OperationKind.RANGE:
        return { kind: discriminant, range: xdr.nested('range', rangeResultXdr) }
      case OperationKind.PUT:
        return { kind: discriminant, put: xdr.nested('put', putResultXdr) }
      case OperationKind.REMOVE:
        return { kind: discriminant, remove: xdr.nested('remove', removeResultXdr) }
      case OperationKind.TXN:
        return { kind: discriminant, txn: xdr.nested('txn', txnResultXdr) }
    }
  },
}

export const txnResultXdr: XdrCodec<TxnResult> = {
  encode(xdr, value) {
    xdr.putBool('succeeded', value.succeeded)
    xdr.putArray('results', value.results, operationResultXdr)
  },
  decode(xdr) {
    return {
      succeeded: xdr.bool('succeeded'),
      results: xdr.array('results', operationResultXdr),
    }
  },
}

export const holderXdr: XdrCodec<Holder> = {
  encode(xdr, value) {
    xdr.putHyper('lease', value.lease)
    xdr.putOpaqueFixed('cookie', value.cookie, 16)
  },
  decode(xdr) {
    return {
      lease: xdr.hyper('lease'),
      cookie: xdr.opaqueFixed('cookie', 16),
    }
  },
}

export const grantXdr: XdrCodec<Grant> = {
  encode(xdr, value) {
    xdr.putHyper('lease', value.lease)
    xdr.putUhyperNumber('ttlMs', value.ttlMs)
    xdr.putOpaqueFixed('cookie', value.cookie, 16)
    xdr.putBool('savepoint', value.savepoint)
  },
  decode(xdr) {
    return {
      lease: xdr.hyper('lease'),
      ttlMs: xdr.uhyperNumber('ttlMs'),
      cookie: xdr.opaqueFixed('cookie', 16),
      savepoint: xdr.bool('savepoint'),
    }
  },
}

export const commandKindXdr: XdrCodec<CommandKind> = xdrEnum(CommandKind)
export const commandKindValues: ReadonlySet<CommandKind> = new Set(Object.values(CommandKind))

export const commandXdr: XdrCodec<Command> = {
  encode(xdr, value) {
    xdr.putEnum('kind', value.kind, commandKindValues)
    switch (value.kind) {
      case CommandKind.CHANGE:
        xdr.putNested('change', value.change, changeXdr)
        break
      case CommandKind.GRANT:
        xdr.putNested('grant', value.grant, grantXdr)
        break
      case CommandKind.REVOKE:
        xdr.putHyper('revoked', value.revoked)
        break
      case CommandKind.FINISH:
        xdr.putHyper('finished', value.finished)
        break
      case CommandKind.COMPACT:
        xdr.putHyper('compacted', value.compacted)
        break
      case CommandKind.PREPARE:
        xdr.putNested('prepare', value.prepare, prepareXdr)
        break
      case CommandKind.DECIDE:
        xdr.putNested('decide', value.decide, decideXdr)
        break
      case CommandKind.COMMIT:
        xdr.putNested('commit', value.commit, commitXdr)
        break
      case CommandKind.FORGET:
        xdr.putOpaqueFixed('forgotten', value.forgotten, 16)
        break
      case CommandKind.FOUND:
        xdr.putHyper('cluster', value.cluster)
        break
      case CommandKind.SITE:
        xdr.putNested('site', value.site, siteStateXdr)
        break
      case CommandKind.SEVERAL:
        xdr.putArray('several', value.several, changeXdr, 1024)
        break
      case CommandKind.JUMP:
        xdr.putHyper('jumped', value.jumped)
        break
    }
  },
  decode(xdr) {
    const discriminant = xdr.enum('kind', commandKindValues)
    switch (discriminant) {
      case CommandKind.CHANGE:
        return { kind: discriminant, change: xdr.nested('change', changeXdr) }
      case CommandKind.GRANT:
        return { kind: discriminant, grant: xdr.nested('grant', grantXdr) }
      case CommandKind.REVOKE:
        return { kind: discriminant, revoked: xdr.hyper('revoked') }
      case CommandKind.FINISH:
        return { kind: discriminant, finished: xdr.hyper('finished') }
      case CommandKind.COMPACT:
        return { kind: discriminant, compacted: xdr.hyper('compacted') }
      case CommandKind.PREPARE:
        return { kind: discriminant, prepare: xdr.nested('prepare', prepareXdr) }
      case CommandKind.DECIDE:
        return { kind: discriminant, decide: xdr.nested('decide', decideXdr) }
      case CommandKind.COMMIT:
        return { kind: discriminant, commit: xdr.nested('commit', commitXdr) }
      case CommandKind.FORGET:
        return { kind: discriminant, forgotten: xdr.opaqueFixed('forgotten', 16) }
      case CommandKind.FOUND:
        return { kind: discriminant, cluster: xdr.hyper('cluster') }
      case CommandKind.SITE:
        return { kind: discriminant, site: xdr.nested('site', siteStateXdr) }
      case CommandKind.SEVERAL:
        return { kind: discriminant, several: xdr.array('several', changeXdr, 1024) }
      case CommandKind.JUMP:
        return { kind: discriminant, jumped: xdr.hyper('jumped') }
    }
  },
}

export const requestXdr: XdrCodec<Request> = {
  encode(xdr, value) {
    xdr.putHyper('session', value.session)
    xdr.putUhyperNumber('number', value.number)
    xdr.putUhyperNumber('settled', value.settled)
  },
  decode(xdr) {
    return {
      session: xdr.hyper('session'),
      number: xdr.uhyperNumber('number'),
      settled: xdr.uhyperNumber('settled'),
    }
  },
}

export const txnIdXdr: XdrCodec<TxnId> = xdrOpaqueFixed(16)

export const storePlaceXdr: XdrCodec<StorePlace> = {
  encode(xdr, value) {
    xdr.putHyper('cluster', value.cluster)
    xdr.putString('name', value.name, 63)
    xdr.putString('address', value.address, 64)
    xdr.putUint('port', value.port)
  },
  decode(xdr) {
    return {
      cluster: xdr.hyper('cluster'),
      name: xdr.string('name', 63),
      address: xdr.string('address', 64),
      port: xdr.uint('port'),
    }
  },
}

export const prepareXdr: XdrCodec<Prepare> = {
  encode(xdr, value) {
    xdr.putOpaqueFixed('id', value.id, 16)
    xdr.putHyper('participant', value.participant)
    xdr.putNested('coordinator', value.coordinator, storePlaceXdr)
    xdr.putArray('others', value.others, storePlaceXdr, 64)
    xdr.putNested('change', value.change, changeXdr)
    xdr.putUhyperNumber('atMs', value.atMs)
  },
  decode(xdr) {
    return {
      id: xdr.opaqueFixed('id', 16),
      participant: xdr.hyper('participant'),
      coordinator: xdr.nested('coordinator', storePlaceXdr),
      others: xdr.array('others', storePlaceXdr, 64),
      change: xdr.nested('change', changeXdr),
      atMs: xdr.uhyperNumber('atMs'),
    }
  },
}

export const decideXdr: XdrCodec<Decide> = {
  encode(xdr, value) {
    xdr.putOpaqueFixed('id', value.id, 16)
    xdr.putHyper('participant', value.participant)
    xdr.putBool('isCommitted', value.isCommitted)
    xdr.putBool('byHand', value.byHand)
  },
  decode(xdr) {
    return {
      id: xdr.opaqueFixed('id', 16),
      participant: xdr.hyper('participant'),
      isCommitted: xdr.bool('isCommitted'),
      byHand: xdr.bool('byHand'),
    }
  },
}

export const commitXdr: XdrCodec<Commit> = {
  encode(xdr, value) {
    xdr.putOpaqueFixed('id', value.id, 16)
    xdr.putNested('change', value.change, changeXdr)
    xdr.putArray('participants', value.participants, storePlaceXdr, 64)
    xdr.putUhyperNumber('atMs', value.atMs)
  },
  decode(xdr) {
    return {
      id: xdr.opaqueFixed('id', 16),
      change: xdr.nested('change', changeXdr),
      participants: xdr.array('participants', storePlaceXdr, 64),
      atMs: xdr.uhyperNumber('atMs'),
    }
  },
}

export const byHandXdr: XdrCodec<ByHand> = {
  encode(xdr, value) {
    xdr.putNested('coordinator', value.coordinator, storePlaceXdr)
    xdr.putUhyperNumber('atMs', value.atMs)
    xdr.putBool('isContradicted', value.isContradicted)
  },
  decode(xdr) {
    return {
      coordinator: xdr.nested('coordinator', storePlaceXdr),
      atMs: xdr.uhyperNumber('atMs'),
      isContradicted: xdr.bool('isContradicted'),
    }
  },
}

export const decidedXdr: XdrCodec<Decided> = {
  encode(xdr, value) {
    xdr.putOpaqueFixed('id', value.id, 16)
    xdr.putBool('isCommitted', value.isCommitted)
    xdr.putOptional('byHand', value.byHand, byHandXdr)
  },
  decode(xdr) {
    return {
      id: xdr.opaqueFixed('id', 16),
      isCommitted: xdr.bool('isCommitted'),
      byHand: xdr.optional('byHand', byHandXdr),
    }
  },
}

export const commitProtocolXdr: XdrCodec<CommitProtocol> = xdrEnum(CommitProtocol)
export const commitProtocolValues: ReadonlySet<CommitProtocol> = new Set(Object.values(CommitProtocol))

export const storePlacesXdr: XdrCodec<StorePlaces> = xdrArray(storePlaceXdr, 30)

export const siteStateXdr: XdrCodec<SiteState> = {
  encode(xdr, value) {
    xdr.putOpaqueFixed('id', value.id, 16)
    xdr.putEnum('protocol', value.protocol, commitProtocolValues)
    xdr.putArray('sites', value.sites, storePlaceXdr, 30)
    xdr.putUint('self', value.self)
    xdr.putString('phase', value.phase, 16)
    xdr.putHyperNumber('elected', value.elected)
    xdr.putHyperNumber('attempt', value.attempt)
    xdr.putOptional('prepare', value.prepare, prepareXdr)
    xdr.putUhyperNumber('atMs', value.atMs)
  },
  decode(xdr) {
    return {
      id: xdr.opaqueFixed('id', 16),
      protocol: xdr.enum('protocol', commitProtocolValues),
      sites: xdr.array('sites', storePlaceXdr, 30),
      self: xdr.uint('self'),
      phase: xdr.string('phase', 16),
      elected: xdr.hyperNumber('elected'),
      attempt: xdr.hyperNumber('attempt'),
      prepare: xdr.optional('prepare', prepareXdr),
      atMs: xdr.uhyperNumber('atMs'),
    }
  },
}

export const changeXdr: XdrCodec<Change> = {
  encode(xdr, value) {
    xdr.putNested('txn', value.txn, txnXdr)
    xdr.putOptional('holder', value.holder, holderXdr)
    xdr.putOptional('request', value.request, requestXdr)
  },
  decode(xdr) {
    return {
      txn: xdr.nested('txn', txnXdr),
      holder: xdr.optional('holder', holderXdr),
      request: xdr.optional('request', requestXdr),
    }
  },
}

export const partKindXdr: XdrCodec<PartKind> = xdrEnum(PartKind)
export const partKindValues: ReadonlySet<PartKind> = new Set(Object.values(PartKind))

export const savedHeadXdr: XdrCodec<SavedHead> = {
  encode(xdr, value) {
    xdr.putHyper('cluster', value.cluster)
    xdr.putHyper('revision', value.revision)
    xdr.putHyper('compacted', value.compacted)
  },
  decode(xdr) {
    return {
      cluster: xdr.hyper('cluster'),
      revision: xdr.hyper('revision'),
      compacted: xdr.hyper('compacted'),
    }
  },
}

export const undoXdr: XdrCodec<Undo> = {
  encode(xdr, value) {
    xdr.putLatin1('key', value.key, 65536)
    xdr.putOptional('before', value.before, keyValueXdr)
  },
  decode(xdr) {
    return {
      key: xdr.latin1('key', 65536),
      before: xdr.optional('before', keyValueXdr),
    }
  },
}

export const txnDoneXdr: XdrCodec<TxnDone> = {
  encode(xdr, value) {
    xdr.putHyper('revision', value.revision)
    xdr.putNested('result', value.result, txnResultXdr)
  },
  decode(xdr) {
    return {
      revision: xdr.hyper('revision'),
      result: xdr.nested('result', txnResultXdr),
    }
  },
}

export const answerXdr: XdrCodec<Answer> = {
  encode(xdr, value) {
    xdr.putUhyperNumber('number', value.number)
    xdr.putNested('done', value.done, txnDoneXdr)
  },
  decode(xdr) {
    return {
      number: xdr.uhyperNumber('number'),
      done: xdr.nested('done', txnDoneXdr),
    }
  },
}

export const savedLeaseXdr: XdrCodec<SavedLease> = {
  encode(xdr, value) {
    xdr.putNested('grant', value.grant, grantXdr)
    xdr.putArray('undo', value.undo, undoXdr)
    xdr.putArray('answers', value.answers, answerXdr)
  },
  decode(xdr) {
    return {
      grant: xdr.nested('grant', grantXdr),
      undo: xdr.array('undo', undoXdr),
      answers: xdr.array('answers', answerXdr),
    }
  },
}

export const savedSettledXdr: XdrCodec<SavedSettled> = {
  encode(xdr, value) {
    xdr.putHyper('session', value.session)
    xdr.putUhyperNumber('settled', value.settled)
  },
  decode(xdr) {
    return {
      session: xdr.hyper('session'),
      settled: xdr.uhyperNumber('settled'),
    }
  },
}

export const savedOrderXdr: XdrCodec<SavedOrder> = {
  encode(xdr, value) {
    xdr.putHyper('revision', value.revision)
    xdr.putArray('places', value.places, xdrUint)
  },
  decode(xdr) {
    return {
      revision: xdr.hyper('revision'),
      places: xdr.array('places', xdrUint),
    }
  },
}

export const savedPartXdr: XdrCodec<SavedPart> = {
  encode(xdr, value) {
    xdr.putEnum('kind', value.kind, partKindValues)
    switch (value.kind) {
      case PartKind.HEAD:
        xdr.putNested('head', value.head, savedHeadXdr)
        break
      case PartKind.LEASES:
        xdr.putArray('leases', value.leases, savedLeaseXdr)
        break
      case PartKind.VALUES:
        xdr.putArray('values', value.values, keyValueXdr)
        break
      case PartKind.SAVED_PREPARED:
        xdr.putArray('prepared', value.prepared, prepareXdr)
        break
      case PartKind.SAVED_COMMITTED:
        xdr.putArray('committed', value.committed, commitXdr)
        break
      case PartKind.SAVED_DECIDED:
        xdr.putArray('decided', value.decided, decidedXdr)
        break
      case PartKind.SAVED_SITES:
        xdr.putArray('sites', value.sites, siteStateXdr)
        break
      case PartKind.ORDERS:
        xdr.putArray('orders', value.orders, savedOrderXdr)
        break
      case PartKind.SETTLED:
        xdr.putArray('settled', value.settled, savedSettledXdr)
        break
      case PartKind.MEMBERS:
        xdr.putOpaque('members', value.members, 65536)
        break
    }
  },
  decode(xdr) {
    const discriminant = xdr.enum('kind', partKindValues)
    switch (discriminant) {
      case PartKind.HEAD:
        return { kind: discriminant, head: xdr.nested('head', savedHeadXdr) }
      case PartKind.LEASES:
        return { kind: discriminant, leases: xdr.array('leases', savedLeaseXdr) }
      case PartKind.VALUES:
        return { kind: discriminant, values: xdr.array('values', keyValueXdr) }
      case PartKind.SAVED_PREPARED:
        return { kind: discriminant, prepared: xdr.array('prepared', prepareXdr) }
      case PartKind.SAVED_COMMITTED:
        return { kind: discriminant, committed: xdr.array('committed', commitXdr) }
      case PartKind.SAVED_DECIDED:
        return { kind: discriminant, decided: xdr.array('decided', decidedXdr) }
      case PartKind.SAVED_SITES:
        return { kind: discriminant, sites: xdr.array('sites', siteStateXdr) }
      case PartKind.ORDERS:
        return { kind: discriminant, orders: xdr.array('orders', savedOrderXdr) }
      case PartKind.SETTLED:
        return { kind: discriminant, settled: xdr.array('settled', savedSettledXdr) }
      case PartKind.MEMBERS:
        return { kind: discriminant, members: xdr.opaque('members', 65536) }
    }
  },
}

export const refusalXdr: XdrCodec<Refusal> = xdrString(64)

export const txnReplyXdr: XdrCodec<TxnReply> = {
  encode(xdr, value) {
    xdr.putBool('isDone', value.isDone)
    switch (value.isDone) {
      case true:
        xdr.putNested('done', value.done, txnDoneXdr)
        break
      case false:
        xdr.putString('refusal', value.refusal, 64)
        break
    }
  },
  decode(xdr) {
    const discriminant = xdr.bool('isDone')
    switch (discriminant) {
      case true:
        return { isDone: discriminant, done: xdr.nested('done', txnDoneXdr) }
      case false:
        return { isDone: discriminant, refusal: xdr.string('refusal', 64) }
    }
  },
}

export const changesAtOnceXdr: XdrCodec<ChangesAtOnce> = xdrOpaque()

export const repliesAtOnceXdr: XdrCodec<RepliesAtOnce> = xdrArray(txnReplyXdr, 1024)

export const grantRequestXdr: XdrCodec<GrantRequest> = {
  encode(xdr, value) {
    xdr.putUhyperNumber('ttlMs', value.ttlMs)
    xdr.putBool('savepoint', value.savepoint)
  },
  decode(xdr) {
    return {
      ttlMs: xdr.uhyperNumber('ttlMs'),
      savepoint: xdr.bool('savepoint'),
    }
  },
}

export const grantReplyXdr: XdrCodec<GrantReply> = {
  encode(xdr, value) {
    xdr.putBool('isGranted', value.isGranted)
    switch (value.isGranted) {
      case true:
        xdr.putNested('grant', value.grant, grantXdr)
        break
      case false:
        xdr.putString('refusal', value.refusal, 64)
        break
    }
  },
  decode(xdr) {
    const discriminant = xdr.bool('isGranted')
    switch (discriminant) {
      case true:
        return { isGranted: discriminant, grant: xdr.nested('grant', grantXdr) }
      case false:
        return { isGranted: discriminant, refusal: xdr.string('refusal', 64) }
    }
  },
}

export const leaseQuestionXdr: XdrCodec<LeaseQuestion> = {
  encode(xdr, value) {
    xdr.putHyper('lease', value.lease)
    xdr.putBool('renews', value.renews)
  },
  decode(xdr) {
    return {
      lease: xdr.hyper('lease'),
      renews: xdr.bool('renews'),
    }
  },
}

export const leaseSeenXdr: XdrCodec<LeaseSeen> = {
  encode(xdr, value) {
    xdr.putString('refusal', value.refusal, 64)
    xdr.putUhyperNumber('ttlMs', value.ttlMs)
    xdr.putUhyperNumber('leftMs', value.leftMs)
    xdr.putHyper('revision', value.revision)
  },
  decode(xdr) {
    return {
      refusal: xdr.string('refusal', 64),
      ttlMs: xdr.uhyperNumber('ttlMs'),
      leftMs: xdr.uhyperNumber('leftMs'),
      revision: xdr.hyper('revision'),
    }
  },
}

export const changeOfKeyXdr: XdrCodec<ChangeOfKey> = {
  encode(xdr, value) {
    xdr.putNested('now', value.now, keyValueXdr)
    xdr.putOptional('before', value.before, keyValueXdr)
  },
  decode(xdr) {
    return {
      now: xdr.nested('now', keyValueXdr),
      before: xdr.optional('before', keyValueXdr),
    }
  },
}

export const changesOfRevisionXdr: XdrCodec<ChangesOfRevision> = {
  encode(xdr, value) {
    xdr.putHyper('revision', value.revision)
    xdr.putArray('changes', value.changes, changeOfKeyXdr)
    xdr.putBool('more', value.more)
  },
  decode(xdr) {
    return {
      revision: xdr.hyper('revision'),
      changes: xdr.array('changes', changeOfKeyXdr),
      more: xdr.bool('more'),
    }
  },
}

export const changesRequestXdr: XdrCodec<ChangesRequest> = {
  encode(xdr, value) {
    xdr.putLatin1('key', value.key, 65536)
    xdr.putLatin1('end', value.end, 65536)
    xdr.putHyper('since', value.since)
    xdr.putUint('skip', value.skip)
    xdr.putUint('waitMs', value.waitMs)
  },
  decode(xdr) {
    return {
      key: xdr.latin1('key', 65536),
      end: xdr.latin1('end', 65536),
      since: xdr.hyper('since'),
      skip: xdr.uint('skip'),
      waitMs: xdr.uint('waitMs'),
    }
  },
}

export const changesToldXdr: XdrCodec<ChangesTold> = {
  encode(xdr, value) {
    xdr.putHyper('next', value.next)
    xdr.putUint('skip', value.skip)
    xdr.putArray('revisions', value.revisions, changesOfRevisionXdr)
  },
  decode(xdr) {
    return {
      next: xdr.hyper('next'),
      skip: xdr.uint('skip'),
      revisions: xdr.array('revisions', changesOfRevisionXdr),
    }
  },
}

export const changesReplyXdr: XdrCodec<ChangesReply> = {
  encode(xdr, value) {
    xdr.putBool('isTold', value.isTold)
    switch (value.isTold) {
      case true:
        xdr.putNested('told', value.told, changesToldXdr)
        break
      case false:
        xdr.putString('refusal', value.refusal, 64)
        break
    }
  },
  decode(xdr) {
    const discriminant = xdr.bool('isTold')
    switch (discriminant) {
      case true:
        return { isTold: discriminant, told: xdr.nested('told', changesToldXdr) }
      case false:
        return { isTold: discriminant, refusal: xdr.string('refusal', 64) }
    }
  },
}

export const outcomeXdr: XdrCodec<Outcome> = xdrEnum(Outcome)
export const outcomeValues: ReadonlySet<Outcome> = new Set(Object.values(Outcome))

export const outcomeRequestXdr: XdrCodec<OutcomeRequest> = {
  encode(xdr, value) {
    xdr.putOpaqueFixed('id', value.id, 16)
    xdr.putHyper('coordinator', value.coordinator)
  },
  decode(xdr) {
    return {
      id: xdr.opaqueFixed('id', 16),
      coordinator: xdr.hyper('coordinator'),
    }
  },
}

export const siteSaysXdr: XdrCodec<SiteSays> = {
  encode(xdr, value) {
    xdr.putString('kind', value.kind, 16)
    xdr.putString('phase', value.phase, 16)
    xdr.putHyperNumber('round', value.round)
    xdr.putHyperNumber('attempt', value.attempt)
  },
  decode(xdr) {
    return {
      kind: xdr.string('kind', 16),
      phase: xdr.string('phase', 16),
      round: xdr.hyperNumber('round'),
      attempt: xdr.hyperNumber('attempt'),
    }
  },
}

export const siteMessageXdr: XdrCodec<SiteMessage> = {
  encode(xdr, value) {
    xdr.putOpaqueFixed('id', value.id, 16)
    xdr.putEnum('protocol', value.protocol, commitProtocolValues)
    xdr.putArray('sites', value.sites, storePlaceXdr, 30)
    xdr.putUint('from', value.from)
    xdr.putUint('to', value.to)
    xdr.putOptional('change', value.change, changeXdr)
    xdr.putNested('says', value.says, siteSaysXdr)
  },
  decode(xdr) {
    return {
      id: xdr.opaqueFixed('id', 16),
      protocol: xdr.enum('protocol', commitProtocolValues),
      sites: xdr.array('sites', storePlaceXdr, 30),
      from: xdr.uint('from'),
      to: xdr.uint('to'),
      change: xdr.optional('change', changeXdr),
      says: xdr.nested('says', siteSaysXdr),
    }
  },
}

export const amongXdr: XdrCodec<Among> = {
  encode(xdr, value) {
    xdr.putEnum('protocol', value.protocol, commitProtocolValues)
    xdr.putArray('parts', value.parts, partXdr, 30)
  },
  decode(xdr) {
    return {
      protocol: xdr.enum('protocol', commitProtocolValues),
      parts: xdr.array('parts', partXdr, 30),
    }
  },
}

export const openStageXdr: XdrCodec<OpenStage> = xdrEnum(OpenStage)
export const openStageValues: ReadonlySet<OpenStage> = new Set(Object.values(OpenStage))

export const keyToldXdr: XdrCodec<KeyTold> = xdrLatin1(200)

export const openTxnXdr: XdrCodec<OpenTxn> = {
  encode(xdr, value) {
    xdr.putOpaqueFixed('id', value.id, 16)
    xdr.putEnum('stage', value.stage, openStageValues)
    xdr.putBool('isCommitted', value.isCommitted)
    xdr.putNested('coordinator', value.coordinator, storePlaceXdr)
    xdr.putUhyperNumber('ageMs', value.ageMs)
    xdr.putArray('keys', value.keys, keyToldXdr, 16)
    xdr.putUint('keyCount', value.keyCount)
    xdr.putString('evidence', value.evidence, 1000)
  },
  decode(xdr) {
    return {
      id: xdr.opaqueFixed('id', 16),
      stage: xdr.enum('stage', openStageValues),
      isCommitted: xdr.bool('isCommitted'),
      coordinator: xdr.nested('coordinator', storePlaceXdr),
      ageMs: xdr.uhyperNumber('ageMs'),
      keys: xdr.array('keys', keyToldXdr, 16),
      keyCount: xdr.uint('keyCount'),
      evidence: xdr.string('evidence', 1000),
    }
  },
}

export const openTxnsXdr: XdrCodec<OpenTxns> = xdrArray(openTxnXdr, 1000)

export const partXdr: XdrCodec<Part> = {
  encode(xdr, value) {
    xdr.putNested('store', value.store, storePlaceXdr)
    xdr.putNested('change', value.change, changeXdr)
  },
  decode(xdr) {
    return {
      store: xdr.nested('store', storePlaceXdr),
      change: xdr.nested('change', changeXdr),
    }
  },
}

export const togetherXdr: XdrCodec<Together> = {
  encode(xdr, value) {
    xdr.putNested('coordinator', value.coordinator, storePlaceXdr)
    xdr.putNested('own', value.own, changeXdr)
    xdr.putArray('parts', value.parts, partXdr, 64)
  },
  decode(xdr) {
    return {
      coordinator: xdr.nested('coordinator', storePlaceXdr),
      own: xdr.nested('own', changeXdr),
      parts: xdr.array('parts', partXdr, 64),
    }
  },
}

export const leaseToldXdr: XdrCodec<LeaseTold> = {
  encode(xdr, value) {
    xdr.putHyper('lease', value.lease)
    xdr.putUhyperNumber('ttlMs', value.ttlMs)
    xdr.putUhyperNumber('leftMs', value.leftMs)
    xdr.putArray('keys', value.keys, keyToldXdr, 16)
    xdr.putUint('keyCount', value.keyCount)
  },
  decode(xdr) {
    return {
      lease: xdr.hyper('lease'),
      ttlMs: xdr.uhyperNumber('ttlMs'),
      leftMs: xdr.uhyperNumber('leftMs'),
      keys: xdr.array('keys', keyToldXdr, 16),
      keyCount: xdr.uint('keyCount'),
    }
  },
}

export const leasesToldXdr: XdrCodec<LeasesTold> = {
  encode(xdr, value) {
    xdr.putArray('leases', value.leases, leaseToldXdr, 1000)
    xdr.putUint('others', value.others)
  },
  decode(xdr) {
    return {
      leases: xdr.array('leases', leaseToldXdr, 1000),
      others: xdr.uint('others'),
    }
  },
}

export const storeStatusXdr: XdrCodec<StoreStatus> = {
  encode(xdr, value) {
    xdr.putHyper('cluster', value.cluster)
    xdr.putString('name', value.name, 255)
    xdr.putHyper('revision', value.revision)
    xdr.putHyper('compacted', value.compacted)
    xdr.putHyper('keys', value.keys)
    xdr.putHyper('leases', value.leases)
  },
  decode(xdr) {
    return {
      cluster: xdr.hyper('cluster'),
      name: xdr.string('name', 255),
      revision: xdr.hyper('revision'),
      compacted: xdr.hyper('compacted'),
      keys: xdr.hyper('keys'),
      leases: xdr.hyper('leases'),
    }
  },
}

export const leaderToldXdr: XdrCodec<LeaderTold> = {
  encode(xdr, value) {
    xdr.putString('address', value.address, 64)
    xdr.putUint('port', value.port)
  },
  decode(xdr) {
    return {
      address: xdr.string('address', 64),
      port: xdr.uint('port'),
    }
  },
}

export const memberToldXdr: XdrCodec<MemberTold> = {
  encode(xdr, value) {
    xdr.putHyper('id', value.id)
    xdr.putString('name', value.name, 63)
    xdr.putString('address', value.address, 64)
    xdr.putUint('port', value.port)
    xdr.putBool('votes', value.votes)
    xdr.putBool('leads', value.leads)
    xdr.putUhyperNumber('behind', value.behind)
    xdr.putBool('silent', value.silent)
  },
  decode(xdr) {
    return {
      id: xdr.hyper('id'),
      name: xdr.string('name', 63),
      address: xdr.string('address', 64),
      port: xdr.uint('port'),
      votes: xdr.bool('votes'),
      leads: xdr.bool('leads'),
      behind: xdr.uhyperNumber('behind'),
      silent: xdr.bool('silent'),
    }
  },
}

export const memberStageXdr: XdrCodec<MemberStage> = xdrEnum(MemberStage)
export const memberStageValues: ReadonlySet<MemberStage> = new Set(Object.values(MemberStage))

export const membersToldXdr: XdrCodec<MembersTold> = {
  encode(xdr, value) {
    xdr.putHyper('cluster', value.cluster)
    xdr.putHyper('self', value.self)
    xdr.putString('name', value.name, 63)
    xdr.putString('address', value.address, 64)
    xdr.putUint('port', value.port)
    xdr.putEnum('stage', value.stage, memberStageValues)
    xdr.putUhyperNumber('term', value.term)
    xdr.putArray('members', value.members, memberToldXdr, 64)
    xdr.putString('witness', value.witness, 255)
    xdr.putBool('witnessSilent', value.witnessSilent)
  },
  decode(xdr) {
    return {
      cluster: xdr.hyper('cluster'),
      self: xdr.hyper('self'),
      name: xdr.string('name', 63),
      address: xdr.string('address', 64),
      port: xdr.uint('port'),
      stage: xdr.enum('stage', memberStageValues),
      term: xdr.uhyperNumber('term'),
      members: xdr.array('members', memberToldXdr, 64),
      witness: xdr.string('witness', 255),
      witnessSilent: xdr.bool('witnessSilent'),
    }
  },
}

export const memberWishXdr: XdrCodec<MemberWish> = xdrEnum(MemberWish)
export const memberWishValues: ReadonlySet<MemberWish> = new Set(Object.values(MemberWish))

export const memberRequestXdr: XdrCodec<MemberRequest> = {
  encode(xdr, value) {
    xdr.putEnum('wish', value.wish, memberWishValues)
    xdr.putString('name', value.name, 63)
    xdr.putString('address', value.address, 255)
    xdr.putUint('port', value.port)
  },
  decode(xdr) {
    return {
      wish: xdr.enum('wish', memberWishValues),
      name: xdr.string('name', 63),
      address: xdr.string('address', 255),
      port: xdr.uint('port'),
    }
  },
}
