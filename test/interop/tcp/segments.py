#!/usr/bin/env python3
"""Odd segments, one case a rule; prints one JSON line for each: {"name": ..., "wrong": null or text}.

usage: segments.py DEVICE [MAC] [--no-checksums] [--only=PART_OF_A_NAME]

A line {"waitUs": ...} asks the test to let the stack's time pass: see Wire.wait.

The stack has echo on port 7, a service that never reads on 8, one that says 1,000,000 bytes and ends on 19, and one on 5 that is told,
as "HOST PORT\\n", whom to connect to: it echoes what comes from there, and answers with the name of an error if there is one.
"""
import json
import sys

import segment_cases_established
import segment_cases_ends
import segment_cases_opening
import segment_cases_options
from raw_host import Failed, Wire

GROUPS = [segment_cases_opening, segment_cases_options, segment_cases_established, segment_cases_ends]


def run(wire, case):
    try:
        case(wire)
        return None
    except Failed as error:
        return str(error)
    except Exception as error:  # a fault of the case is one, too
        return f"{type(error).__name__}: {error}"


def main():
    arguments = [each for each in sys.argv[1:] if not each.startswith("--")]
    wire = Wire(*arguments, check="--no-checksums" not in sys.argv)
    only = next((each[7:] for each in sys.argv if each.startswith("--only=")), "")
    chosen = [(name, case) for group in GROUPS for name, case in group.CASES if only in name]
    for name, case in sorted(chosen, key=lambda each: each[1].alone):
        print(json.dumps({"name": name, "wrong": run(wire, case)}), flush=True)


main()
