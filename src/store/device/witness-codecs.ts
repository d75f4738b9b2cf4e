// Made from witness.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdrEnum, xdrHyper } from '../../rpc/xdr/index.ts'
import {
  type Answer,
  type Ask,
  type Candidacy,
  type DeviceState,
  type Holding,
  type LogEnd,
  type Question,
  QuestionKind,
  Verdict,
} from './witness-types.ts'

export const logEndXdr: XdrCodec<LogEnd> = {
  encode(xdr, value) {
    xdr.putUhyperNumber('term', value.term)
    xdr.putUhyperNumber('subterm', value.subterm)
  },
  decode(xdr) {
    return {
      term: xdr.uhyperNumber('term'),
      subterm: xdr.uhyperNumber('subterm'),
    }
  },
}

export const deviceStateXdr: XdrCodec<DeviceState> = {
  encode(xdr, value) {
    xdr.putHyper('cluster', value.cluster)
    xdr.putUhyperNumber('number', value.number)
    xdr.putUhyperNumber('revision', value.revision)
    xdr.putUhyperNumber('term', value.term)
    xdr.putHyper('vote', value.vote)
    xdr.putNested('last', value.last, logEndXdr)
    xdr.putArray('holders', value.holders, xdrHyper, 64)
  },
  decode(xdr) {
    return {
      cluster: xdr.hyper('cluster'),
      number: xdr.uhyperNumber('number'),
      revision: xdr.uhyperNumber('revision'),
      term: xdr.uhyperNumber('term'),
      vote: xdr.hyper('vote'),
      last: xdr.nested('last', logEndXdr),
      holders: xdr.array('holders', xdrHyper, 64),
    }
  },
}

export const questionKindXdr: XdrCodec<QuestionKind> = xdrEnum(QuestionKind)
export const questionKindValues: ReadonlySet<QuestionKind> = new Set(Object.values(QuestionKind))

export const candidacyXdr: XdrCodec<Candidacy> = {
  encode(xdr, value) {
    xdr.putUhyperNumber('term', value.term)
    xdr.putHyper('candidate', value.candidate)
    xdr.putNested('last', value.last, logEndXdr)
    xdr.putArray('votes', value.votes, xdrHyper, 64)
    xdr.putBool('isTrial', value.isTrial)
  },
  decode(xdr) {
    return {
      term: xdr.uhyperNumber('term'),
      candidate: xdr.hyper('candidate'),
      last: xdr.nested('last', logEndXdr),
      votes: xdr.array('votes', xdrHyper, 64),
      isTrial: xdr.bool('isTrial'),
    }
  },
}

export const holdingXdr: XdrCodec<Holding> = {
  encode(xdr, value) {
    xdr.putHyper('leader', value.leader)
    xdr.putNested('last', value.last, logEndXdr)
    xdr.putArray('holders', value.holders, xdrHyper, 64)
    xdr.putBool('isWhole', value.isWhole)
  },
  decode(xdr) {
    return {
      leader: xdr.hyper('leader'),
      last: xdr.nested('last', logEndXdr),
      holders: xdr.array('holders', xdrHyper, 64),
      isWhole: xdr.bool('isWhole'),
    }
  },
}

export const questionXdr: XdrCodec<Question> = {
  encode(xdr, value) {
    xdr.putEnum('kind', value.kind, questionKindValues)
    switch (value.kind) {
      case QuestionKind.VOTE:
        xdr.putNested('vote', value.vote, candidacyXdr)
        break
      case QuestionKind.HOLD:
        xdr.putNested('hold', value.hold, holdingXdr)
        break
    }
  },
  decode(xdr) {
    const discriminant = xdr.enum('kind', questionKindValues)
    switch (discriminant) {
      case QuestionKind.LOOK:
        return { kind: discriminant }
      case QuestionKind.VOTE:
        return { kind: discriminant, vote: xdr.nested('vote', candidacyXdr) }
      case QuestionKind.HOLD:
        return { kind: discriminant, hold: xdr.nested('hold', holdingXdr) }
    }
  },
}

export const verdictXdr: XdrCodec<Verdict> = xdrEnum(Verdict)
export const verdictValues: ReadonlySet<Verdict> = new Set(Object.values(Verdict))

export const askXdr: XdrCodec<Ask> = {
  encode(xdr, value) {
    xdr.putHyper('cluster', value.cluster)
    xdr.putUhyperNumber('number', value.number)
    xdr.putUhyperNumber('seen', value.seen)
    xdr.putNested('question', value.question, questionXdr)
  },
  decode(xdr) {
    return {
      cluster: xdr.hyper('cluster'),
      number: xdr.uhyperNumber('number'),
      seen: xdr.uhyperNumber('seen'),
      question: xdr.nested('question', questionXdr),
    }
  },
}

export const answerXdr: XdrCodec<Answer> = {
  encode(xdr, value) {
    xdr.putEnum('verdict', value.verdict, verdictValues)
    xdr.putUhyperNumber('revision', value.revision)
    xdr.putUhyperNumber('term', value.term)
  },
  decode(xdr) {
    return {
      verdict: xdr.enum('verdict', verdictValues),
      revision: xdr.uhyperNumber('revision'),
      term: xdr.uhyperNumber('term'),
    }
  },
}
