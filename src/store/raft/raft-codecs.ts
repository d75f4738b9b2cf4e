// Made from raft.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdrEnum, xdrHyper } from '../../rpc/xdr/index.ts'
import {
  type Append,
  type Appended,
  type AskVote,
  type Entry,
  Heard,
  type Member,
  type Members,
  type Piece,
  type RaftBody,
  RaftKind,
  type RaftMessage,
  type Said,
  type Say,
  type Witness,
} from './raft-types.ts'

export const entryXdr: XdrCodec<Entry> = {
  encode(xdr, value) {
    xdr.putUhyperNumber('term', value.term)
    xdr.putOpaque('data', value.data, 8388608)
  },
  decode(xdr) {
    return {
      term: xdr.uhyperNumber('term'),
      data: xdr.opaque('data', 8388608),
    }
  },
}

export const memberXdr: XdrCodec<Member> = {
  encode(xdr, value) {
    xdr.putHyper('id', value.id)
    xdr.putString('name', value.name, 63)
    xdr.putString('address', value.address, 64)
    xdr.putUint('port', value.port)
  },
  decode(xdr) {
    return {
      id: xdr.hyper('id'),
      name: xdr.string('name', 63),
      address: xdr.string('address', 64),
      port: xdr.uint('port'),
    }
  },
}

export const witnessXdr: XdrCodec<Witness> = {
  encode(xdr, value) {
    xdr.putString('place', value.place, 255)
    xdr.putUhyperNumber('number', value.number)
    xdr.putArray('holders', value.holders, xdrHyper, 64)
    xdr.putUhyperNumber('since', value.since)
  },
  decode(xdr) {
    return {
      place: xdr.string('place', 255),
      number: xdr.uhyperNumber('number'),
      holders: xdr.array('holders', xdrHyper, 64),
      since: xdr.uhyperNumber('since'),
    }
  },
}

export const membersXdr: XdrCodec<Members> = {
  encode(xdr, value) {
    xdr.putArray('all', value.all, memberXdr, 64)
    xdr.putArray('voters', value.voters, xdrHyper, 64)
    xdr.putArray('leaving', value.leaving, xdrHyper, 64)
    xdr.putArray('removed', value.removed, xdrHyper, 64)
    xdr.putOptional('witness', value.witness, witnessXdr)
    xdr.putUint('level', value.level)
  },
  decode(xdr) {
    return {
      all: xdr.array('all', memberXdr, 64),
      voters: xdr.array('voters', xdrHyper, 64),
      leaving: xdr.array('leaving', xdrHyper, 64),
      removed: xdr.array('removed', xdrHyper, 64),
      witness: xdr.optional('witness', witnessXdr),
      level: xdr.uint('level'),
    }
  },
}

export const raftKindXdr: XdrCodec<RaftKind> = xdrEnum(RaftKind)
export const raftKindValues: ReadonlySet<RaftKind> = new Set(Object.values(RaftKind))

export const askVoteXdr: XdrCodec<AskVote> = {
  encode(xdr, value) {
    xdr.putUhyperNumber('lastIndex', value.lastIndex)
    xdr.putUhyperNumber('lastTerm', value.lastTerm)
    xdr.putBool('isTransfer', value.isTransfer)
  },
  decode(xdr) {
    return {
      lastIndex: xdr.uhyperNumber('lastIndex'),
      lastTerm: xdr.uhyperNumber('lastTerm'),
      isTransfer: xdr.bool('isTransfer'),
    }
  },
}

export const appendXdr: XdrCodec<Append> = {
  encode(xdr, value) {
    xdr.putUhyperNumber('previousIndex', value.previousIndex)
    xdr.putUhyperNumber('previousTerm', value.previousTerm)
    xdr.putUhyperNumber('commit', value.commit)
    xdr.putUhyperNumber('round', value.round)
    xdr.putArray('entries', value.entries, entryXdr, 65536)
  },
  decode(xdr) {
    return {
      previousIndex: xdr.uhyperNumber('previousIndex'),
      previousTerm: xdr.uhyperNumber('previousTerm'),
      commit: xdr.uhyperNumber('commit'),
      round: xdr.uhyperNumber('round'),
      entries: xdr.array('entries', entryXdr, 65536),
    }
  },
}

export const appendedXdr: XdrCodec<Appended> = {
  encode(xdr, value) {
    xdr.putBool('isAccepted', value.isAccepted)
    xdr.putUhyperNumber('index', value.index)
    xdr.putUhyperNumber('term', value.term)
    xdr.putUhyperNumber('round', value.round)
    xdr.putUint('forgot', value.forgot)
  },
  decode(xdr) {
    return {
      isAccepted: xdr.bool('isAccepted'),
      index: xdr.uhyperNumber('index'),
      term: xdr.uhyperNumber('term'),
      round: xdr.uhyperNumber('round'),
      forgot: xdr.uint('forgot'),
    }
  },
}

export const raftBodyXdr: XdrCodec<RaftBody> = {
  encode(xdr, value) {
    xdr.putEnum('kind', value.kind, raftKindValues)
    switch (value.kind) {
      case RaftKind.RAFT_PRE_VOTE:
        xdr.putNested('preVote', value.preVote, askVoteXdr)
        break
      case RaftKind.RAFT_PRE_VOTED:
        xdr.putBool('preVoted', value.preVoted)
        break
      case RaftKind.RAFT_VOTE:
        xdr.putNested('vote', value.vote, askVoteXdr)
        break
      case RaftKind.RAFT_VOTED:
        xdr.putBool('voted', value.voted)
        break
      case RaftKind.RAFT_APPEND:
        xdr.putNested('append', value.append, appendXdr)
        break
      case RaftKind.RAFT_APPENDED:
        xdr.putNested('appended', value.appended, appendedXdr)
        break
      case RaftKind.RAFT_WHOLE:
        xdr.putUint('forgot', value.forgot)
        break
    }
  },
  decode(xdr) {
    const discriminant = xdr.enum('kind', raftKindValues)
    switch (discriminant) {
      case RaftKind.RAFT_PRE_VOTE:
        return { kind: discriminant, preVote: xdr.nested('preVote', askVoteXdr) }
      case RaftKind.RAFT_PRE_VOTED:
        return { kind: discriminant, preVoted: xdr.bool('preVoted') }
      case RaftKind.RAFT_VOTE:
        return { kind: discriminant, vote: xdr.nested('vote', askVoteXdr) }
      case RaftKind.RAFT_VOTED:
        return { kind: discriminant, voted: xdr.bool('voted') }
      case RaftKind.RAFT_APPEND:
        return { kind: discriminant, append: xdr.nested('append', appendXdr) }
      case RaftKind.RAFT_APPENDED:
        return { kind: discriminant, appended: xdr.nested('appended', appendedXdr) }
      case RaftKind.RAFT_TIMEOUT_NOW:
        return { kind: discriminant }
      case RaftKind.RAFT_WHOLE:
        return { kind: discriminant, forgot: xdr.uint('forgot') }
    }
  },
}

export const raftMessageXdr: XdrCodec<RaftMessage> = {
  encode(xdr, value) {
    xdr.putHyper('from', value.from)
    xdr.putHyper('to', value.to)
    xdr.putUhyperNumber('term', value.term)
    xdr.putNested('body', value.body, raftBodyXdr)
  },
  decode(xdr) {
    return {
      from: xdr.hyper('from'),
      to: xdr.hyper('to'),
      term: xdr.uhyperNumber('term'),
      body: xdr.nested('body', raftBodyXdr),
    }
  },
}

export const sayXdr: XdrCodec<Say> = {
  encode(xdr, value) {
    xdr.putHyper('cluster', value.cluster)
    xdr.putNested('from', value.from, memberXdr)
    xdr.putArray('messages', value.messages, raftMessageXdr, 1024)
  },
  decode(xdr) {
    return {
      cluster: xdr.hyper('cluster'),
      from: xdr.nested('from', memberXdr),
      messages: xdr.array('messages', raftMessageXdr, 1024),
    }
  },
}

export const pieceXdr: XdrCodec<Piece> = {
  encode(xdr, value) {
    xdr.putHyper('cluster', value.cluster)
    xdr.putHyper('from', value.from)
    xdr.putHyper('to', value.to)
    xdr.putUhyperNumber('term', value.term)
    xdr.putUhyperNumber('index', value.index)
    xdr.putUhyperNumber('indexTerm', value.indexTerm)
    xdr.putUint('number', value.number)
    xdr.putOpaque('bytes', value.bytes, 1048576)
    xdr.putBool('endsPart', value.endsPart)
    xdr.putBool('isLast', value.isLast)
  },
  decode(xdr) {
    return {
      cluster: xdr.hyper('cluster'),
      from: xdr.hyper('from'),
      to: xdr.hyper('to'),
      term: xdr.uhyperNumber('term'),
      index: xdr.uhyperNumber('index'),
      indexTerm: xdr.uhyperNumber('indexTerm'),
      number: xdr.uint('number'),
      bytes: xdr.opaque('bytes', 1048576),
      endsPart: xdr.bool('endsPart'),
      isLast: xdr.bool('isLast'),
    }
  },
}

export const heardXdr: XdrCodec<Heard> = xdrEnum(Heard)
export const heardValues: ReadonlySet<Heard> = new Set(Object.values(Heard))

export const saidXdr: XdrCodec<Said> = {
  encode(xdr, value) {
    xdr.putEnum('heard', value.heard, heardValues)
    xdr.putArray('messages', value.messages, raftMessageXdr, 1024)
  },
  decode(xdr) {
    return {
      heard: xdr.enum('heard', heardValues),
      messages: xdr.array('messages', raftMessageXdr, 1024),
    }
  },
}
