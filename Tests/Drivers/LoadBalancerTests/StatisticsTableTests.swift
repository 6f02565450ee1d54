import LoadBalancer
import Testing

@Suite("HAProxy's statistics")
struct StatisticsTableTests {
  @Test("columns are found by name, below other output, and a missing value is empty")
  func columns() {
    let answer = "Pid: 7\n\n# pxname,svname,qcur,scur,stot,\nweb,a,,3,40,\nshort,b\n\n"
    let names = ["scur", StatisticsTable.proxyColumn, "qcur", "unknown"]
    #expect(StatisticsTable.values(of: names, in: answer) == [["3", "web", "", ""], ["", "short", "", ""]])
    #expect(StatisticsTable.values(of: names, in: "Unknown command.\n").isEmpty)
  }
}
