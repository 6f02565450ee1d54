/// The stacks that have mounted each volume, also removed ones.
package struct MountHistory {
  /// The stacks, by mounted name. The map is looked up only, never iterated.
  private var stacksByName: [String: [String]] = [:]
  private var patterns: [(stack: String, volume: StackRecord.Volume)] = []

  package init(in state: State) {
    for (stack, record) in state.stackRecords {
      for volume in record.volumes {
        if volume.isPattern {
          patterns.append((stack, volume))
        } else {
          stacksByName[volume.name, default: []].append(stack)
        }
      }
    }
  }

  /// The stacks that have mounted the volume, sorted. A name with placeholders counts for every volume that
  /// begins like it, if it has its stack's prefix.
  package func stacks(thatMounted source: String) -> [String] {
    let matching = patterns.filter { $0.volume.overlaps(VolumeName(source), ofStack: $0.stack) }
    return Set(stacksByName[source, default: []] + matching.map(\.stack)).sorted()
  }
}
