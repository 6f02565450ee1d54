import Repository
import Testing

@Suite(.tags(.pure)) enum WholeTarget {}
