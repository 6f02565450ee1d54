// SharedMounts: runs the JuiceFS mounts of shared volumes, which outlive `tercetd`.
