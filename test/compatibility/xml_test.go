package compatibility

import (
	"context"
	"testing"

	"datapunk/server/servertest"
)

// TestDatabaseAsXML maps a whole database, which the files of testdata/logic cannot: they share theirs.
func TestDatabaseAsXML(t *testing.T) {
	ctx, conn := context.Background(), servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE SCHEMA m", "CREATE TABLE m.one (a int)", "INSERT INTO m.one VALUES (1), (NULL)", "CREATE VIEW two AS SELECT true AS b")
	for sql, want := range map[string]string{
		"database_to_xml(true, true, '')": `<postgres xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance">

<m>

<one>
  <a>1</a>
</one>

<one>
  <a xsi:nil="true"/>
</one>


</m>

<public>

<two>
  <b>true</b>
</two>


</public>

</postgres>
`,
		"database_to_xmlschema(false, false, 'urn:x')": `<xsd:schema
    xmlns:xsd="http://www.w3.org/2001/XMLSchema"
    targetNamespace="urn:x"
    elementFormDefault="qualified">

<xsd:simpleType name="INTEGER">
  <xsd:restriction base="xsd:int">
    <xsd:maxInclusive value="2147483647"/>
    <xsd:minInclusive value="-2147483648"/>
  </xsd:restriction>
</xsd:simpleType>

<xsd:simpleType name="BOOLEAN">
  <xsd:restriction base="xsd:boolean"></xsd:restriction>
</xsd:simpleType>

<xsd:complexType name="CatalogType.postgres">
  <xsd:all>
    <xsd:element name="m" type="SchemaType.postgres.m"/>
    <xsd:element name="public" type="SchemaType.postgres.public"/>
  </xsd:all>
</xsd:complexType>

<xsd:element name="postgres" type="CatalogType.postgres"/>

</xsd:schema>`,
	} {
		var got string
		if err := conn.QueryRow(ctx, "SELECT "+sql+"::text").Scan(&got); err != nil || got != want {
			t.Errorf("%s: %v\n%s\nwant\n%s", sql, err, got, want)
		}
	}
}
