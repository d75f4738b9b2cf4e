// Made from election.x by putnext rpcgen. Edits are lost when it runs again.
import { type XdrCodec, xdrEnum, xdrString } from '../../rpc/xdr/index.ts'
import {
  Heard,
  type MemberName,
  type Progress,
  type Question,
  type Step,
  StepKind,
  type Vote,
  VoteKind,
} from './election-types.ts'

export const voteKindXdr: XdrCodec<VoteKind> = xdrEnum(VoteKind)
export const voteKindValues: ReadonlySet<VoteKind> = new Set(Object.values(VoteKind))

export const voteXdr: XdrCodec<Vote> = {
  encode(xdr, value) {
    xdr.putUint('group', value.group)
    xdr.putUint('election', value.election)
    xdr.putInt('from', value.from)
    xdr.putInt('to', value.to)
    xdr.putUhyperNumber('time', value.time)
    xdr.putEnum('kind', value.kind, voteKindValues)
    xdr.putUint('round', value.round)
    xdr.putInt('who', value.who)
    xdr.putUint('agreedRound', value.agreedRound)
    xdr.putUint('hears', value.hears)
    xdr.putBool('isOver', value.isOver)
  },
  decode(xdr) {
    return {
      group: xdr.uint('group'),
      election: xdr.uint('election'),
      from: xdr.int('from'),
      to: xdr.int('to'),
      time: xdr.uhyperNumber('time'),
      kind: xdr.enum('kind', voteKindValues),
      round: xdr.uint('round'),
      who: xdr.int('who'),
      agreedRound: xdr.uint('agreedRound'),
      hears: xdr.uint('hears'),
      isOver: xdr.bool('isOver'),
    }
  },
}

export const stepKindXdr: XdrCodec<StepKind> = xdrEnum(StepKind)
export const stepKindValues: ReadonlySet<StepKind> = new Set(Object.values(StepKind))

export const stepXdr: XdrCodec<Step> = {
  encode(xdr, value) {
    xdr.putUhyperNumber('time', value.time)
    xdr.putUint('election', value.election)
    xdr.putUint('round', value.round)
    xdr.putInt('member', value.member)
    xdr.putEnum('kind', value.kind, stepKindValues)
    xdr.putInt('who', value.who)
    xdr.putInt('by', value.by)
    xdr.putUint('members', value.members)
  },
  decode(xdr) {
    return {
      time: xdr.uhyperNumber('time'),
      election: xdr.uint('election'),
      round: xdr.uint('round'),
      member: xdr.int('member'),
      kind: xdr.enum('kind', stepKindValues),
      who: xdr.int('who'),
      by: xdr.int('by'),
      members: xdr.uint('members'),
    }
  },
}

export const questionXdr: XdrCodec<Question> = {
  encode(xdr, value) {
    xdr.putUhyperNumber('time', value.time)
    xdr.putUhyperNumber('after', value.after)
  },
  decode(xdr) {
    return {
      time: xdr.uhyperNumber('time'),
      after: xdr.uhyperNumber('after'),
    }
  },
}

export const memberNameXdr: XdrCodec<MemberName> = xdrString(63)

export const progressXdr: XdrCodec<Progress> = {
  encode(xdr, value) {
    xdr.putArray('names', value.names, memberNameXdr, 30)
    xdr.putInt('self', value.self)
    xdr.putString('rule', value.rule, 15)
    xdr.putUint('election', value.election)
    xdr.putUint('round', value.round)
    xdr.putInt('winner', value.winner)
    xdr.putArray('steps', value.steps, stepXdr, 256)
  },
  decode(xdr) {
    return {
      names: xdr.array('names', memberNameXdr, 30),
      self: xdr.int('self'),
      rule: xdr.string('rule', 15),
      election: xdr.uint('election'),
      round: xdr.uint('round'),
      winner: xdr.int('winner'),
      steps: xdr.array('steps', stepXdr, 256),
    }
  },
}

export const heardXdr: XdrCodec<Heard> = xdrEnum(Heard)
export const heardValues: ReadonlySet<Heard> = new Set(Object.values(Heard))
